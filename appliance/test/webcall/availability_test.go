//go:build integration || soak

package webcall

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// pagesSee waits until /config gives a group an availability, and returns the whole response.
func (p proxy) pagesSee(t *testing.T, group, availability string) (config map[string]any) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, group+" is "+availability, func() error {
		r, err := http.Get(p.URL + "config?group=" + group)
		must(t, err)
		defer func() { _ = r.Body.Close() }()
		config = nil
		if err = json.NewDecoder(r.Body).Decode(&config); config["availability"] != availability {
			return fmt.Errorf("got %v, %v", config, err)
		}
		return nil
	})
	return config
}

//test:soak
func TestPagesSeeWhatACallWouldGet(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	pbx := host(10).String()
	p := startProxy(t, host(1), "--server", pbx+";transport=tcp", "--user", "web", "--password", e2e.Password)
	p.pagesSee(t, "default", "away")
	if status := p.run(t, "webcall status"); !strings.Contains(status, "the SIP server cannot be reached") {
		t.Errorf("the status is\n%s", status)
	}

	startKamailio(t, host(10))
	alice := startPhone(t, "alice", host(11), 1000, pbx, "answermode=auto")
	now := time.Now().UTC()
	day := func(n int) string { return now.AddDate(0, 0, n).Format(time.DateOnly) }
	p.addGroup(t, "holiday", "--timezone UTC --closed-days "+day(0)+".."+day(1), alice.uri)
	if config := p.pagesSee(t, "holiday", "closed"); config["opens"] != day(2)+"T00:00:00Z" {
		t.Errorf("got %v", config)
	}
	p.dial(t, "holiday").refused(t, protocol.Reject, 480, "outside opening hours")
	eventually.Holds(t, soak.HangTimeout, "visitors can write instead", func() error {
		if config := p.pagesSee(t, "holiday", "closed"); config["messages"] != true {
			return fmt.Errorf("got %v", config)
		}
		return nil
	})

	p.addGroup(t, "sales", "--max-queue 1", alice.uri)
	p.pagesSee(t, "sales", "available")
	first := p.dial(t, "sales")
	first.answeredBy(t, "alice")
	p.pagesSee(t, "sales", "busy")
	second := p.dial(t, "sales")
	p.pagesSee(t, "sales", "away")
	second.hangUp(t)
	first.hangUp(t)
	p.pagesSee(t, "sales", "available")
}
