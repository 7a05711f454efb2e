//go:build integration || soak

package webcall

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

//test:soak
func TestABeaconCountsBeforeAndAfterTheEndOfTheConnection(t *testing.T) {
	t.Parallel()
	host, spec := loopback.Network(), newSpec(t)
	startOneContactPBX(t, host(10))
	spec.Nodes = []localcluster.NodeSpec{{
		Name: "n3", Address: host(1), Workers: []string{"w3"},
		Setup: []string{fmt.Sprintf(`webcall: {server: %v, user: web, visitor_calls: 0, headers: {X-Member: "{subject}"}}`, host(10))},
	}}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	c.prepare(t)
	c.addGroup(t, "queue", "--wrap-up 0s --agent 600@pbx.test")
	proxy := fmt.Sprintf("http://%v:8080", host(1))

	for _, order := range []string{"before", "after"} {
		visitor := connect(t, proxy)
		visitor.send(t, protocol.Message{Type: protocol.WebCall, Group: "queue", Subject: order, Chat: true})
		token := visitor.expect(t, protocol.OK).Token
		visitor.send(t, protocol.Message{Type: protocol.ACK})
		if order == "after" {
			must(t, visitor.Close())
		}
		response, err := http.Post(proxy+"/pagehide", "text/plain", strings.NewReader(token))
		must(t, err)
		must(t, response.Body.Close())
		if order == "before" {
			must(t, visitor.Close())
		}
	}
	var page api.CallRecordPage
	eventually.Holds(t, soak.HangTimeout, "both calls have ended", func() (err error) {
		page, err = c.admin.CallRecords(t.Context(), api.CallRecordQuery{})
		if err == nil && len(page.Records) != 2 {
			err = fmt.Errorf("the records are %+v", page.Records)
		}
		return err
	})
	for _, r := range page.Records {
		if r.Reason != "the visitor left the page" {
			t.Errorf("a call has ended because %s", r.Reason)
		}
	}
}
