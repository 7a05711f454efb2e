//go:build integration || soak

package webcall

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const lastingURL = "https://localhost:8080/"

// installation is a webcall serve that keeps its data, in the folder kept of dir.
type installation struct {
	proxy
	dir     string
	machine netns.Namespace
	address netip.Addr
	serve   *process.Process
}

//test:soak
func TestServeKeepsItsData(t *testing.T) {
	t.Parallel()
	lan := netns.NewLAN(t, [3]byte{10, 0, 0})
	in := &installation{dir: e2e.Dir(t), machine: lan.NewHost(t, 1), address: lan.Addr(1)}
	var alice *phone
	lan.NewHost(t, 9).Do(t, func() { alice = startPhone(t, "alice", lan.Addr(9), 1000, "", "") })
	pebble := in.startPebble(t)
	process.Files{"site.yaml": "webcall: {server: overridden.invalid, url: " + lastingURL + "}\n" +
		"tls: {certificate: acme, acme_directory: https://127.0.0.1:14000/dir}\n"}.Write(t, in.dir)
	const flags = "-c site.yaml --data-dir kept --server 10.0.0.9 --agent alice --calls-per-agent 2"
	in.start(t, flags)
	certificate := in.certificate(t)
	if pebble.Kill(); !strings.Contains(certificate.Issuer.CommonName, "Pebble") {
		t.Fatalf("the certificate is from %s", certificate.Issuer)
	}
	in.shows(t, "webcall group show default", "Calls per agent  2")
	if out, err := in.command(t, flags).CombinedOutput(); err == nil || !strings.Contains(string(out), "already running in") {
		t.Errorf("a second start: %v, %s", err, out)
	}
	in.run(t, "webcall group set default --agent alice --calls-per-agent 7")
	in.run(t, "webcall group add support --agent 1002")
	leaveMessage(t, in.client(t), lastingURL, "ring me back")
	kept := func() {
		t.Helper()
		in.shows(t, "webcall group show default", "Calls per agent  7")
		in.shows(t, "webcall group show support", "sip:1002@10.0.0.9")
		in.shows(t, "webcall missed list --json", "ring me back")
		if !in.certificate(t).Equal(certificate) {
			t.Error("the certificate has changed")
		}
	}

	t.Log("after a crash, only the flag that is new changes the group")
	in.crash(t)
	in.start(t, flags+" --max-queue 9")
	kept()
	in.shows(t, "webcall group show default", "Max queue        9")

	t.Log("the machine gets another address")
	in.address = lan.Addr(2)
	in.machine.Run(t, "ip address del 10.0.0.1/24 dev eth0")
	in.machine.Run(t, "ip address add 10.0.0.2/24 dev eth0")
	in.serve.Expect(t, `"config"`)
	kept()
	in.shows(t, "check", "10.0.0.2 for visitors")
	in.shows(t, "status --json", `"alarms": []`)

	t.Log("a call has a record, and a stop ends the next call")
	in.call(t, alice)
	in.run(t, "webcall hangup --all")
	alice.event(t, "CALL_CLOSED")
	in.shows(t, "cdr list", "answered")
	in.run(t, "backup create "+in.dir+"/backup.tar")
	in.call(t, alice)
	must(t, in.serve.Cmd.Process.Signal(syscall.SIGTERM))
	alice.event(t, "CALL_CLOSED")
	must(t, in.serve.Wait())

	t.Log("a new machine needs only the backup and its key, and may have another directory")
	old := in.dir
	in.dir = e2e.Dir(t)
	in.Config = in.dir + "/kept/bellwether.yaml"
	in.machine, in.address = lan.NewHost(t, 3), lan.Addr(3)
	plan := in.run(t, fmt.Sprintf("backup restore --yes --key %s/kept/backup.key %[1]s/backup.tar", old))
	if !strings.Contains(plan, "restore into "+in.dir+"/kept") || strings.Contains(plan, "set aside") || strings.Contains(plan, "subscribers") {
		t.Errorf("the plan is\n%s", plan)
	}
	in.start(t, "--data-dir kept")
	kept()
	in.shows(t, "cdr list", "answered")
	in.crash(t)
}

func (in *installation) command(t *testing.T, flags string) *exec.Cmd {
	cmd := process.Options{Dir: in.dir, Prefix: in.machine.Prefix()}.Command(append([]string{e2e.Binary(t), "webcall", "serve", "--json"}, strings.Fields(flags)...)...)
	cmd.Env = []string{"SSL_CERT_FILE=" + filepath.Join(in.dir, "pebble.pem")}
	return cmd
}

func (in *installation) start(t *testing.T, flags string) {
	t.Helper()
	in.serve = run(t, "webcall serve", in.command(t, flags))
	must(t, json.Unmarshal([]byte(in.serve.Expect(t, `\{.*"config".*\}`)[0]), &in.Node))
	if want := filepath.Join(in.dir, "kept", "bellwether.yaml"); in.Config != want {
		t.Fatalf("the configuration is %s, want %s", in.Config, want)
	}
}

// crash kills the node, whose processes die with it, and the command.
func (in *installation) crash(t *testing.T) {
	out, err := exec.Command("pgrep", "--parent", fmt.Sprint(in.serve.Cmd.Process.Pid)).Output()
	must(t, err)
	node, err := strconv.Atoi(strings.TrimSpace(string(out)))
	must(t, err)
	must(t, syscall.Kill(node, syscall.SIGKILL))
	in.serve.Kill()
}

// shows waits until a command on the machine prints a text.
func (in *installation) shows(t *testing.T, command, text string) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, command+" shows "+text, func() (err error) {
		in.machine.Do(t, func() {
			if out := in.run(t, command); !strings.Contains(out, text) {
				err = fmt.Errorf("it prints %s", out)
			}
		})
		return err
	})
}

func (in *installation) client(t *testing.T) *http.Client {
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the test compares the certificate
		DialContext: func(context.Context, string, string) (conn net.Conn, err error) {
			in.machine.Do(t, func() { conn, err = net.Dial("tcp", netip.AddrPortFrom(in.address, 8080).String()) })
			return conn, err
		},
	}}
}

func (in *installation) certificate(t *testing.T) (c *x509.Certificate) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		response, err := in.client(t).Get(lastingURL)
		if err != nil {
			return err
		}
		c = response.TLS.PeerCertificates[0]
		return response.Body.Close()
	})
	must(t, c.VerifyHostname("localhost"))
	return c
}

func (in *installation) call(t *testing.T, agent *phone) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, lastingURL+"ws", &websocket.DialOptions{HTTPClient: in.client(t)})
	must(t, err)
	t.Cleanup(func() { _ = ws.CloseNow() })
	m := protocol.Message{Type: protocol.WebCall, Seq: 1, Call: rand.Text(), Group: "default", Audio: true}
	must(t, ws.Write(ctx, websocket.MessageText, m.Append(nil)))
	agent.event(t, "CALL_INCOMING")
	agent.Send(t, "accept", "")
	for m.Type != protocol.OK {
		_, b, err := ws.Read(ctx)
		must(t, err)
		m, err = protocol.Parse(b)
		must(t, err)
	}
	m = protocol.Message{Type: protocol.ACK, Seq: 2, Call: m.Call}
	must(t, ws.Write(ctx, websocket.MessageText, m.Append(nil)))
	agent.event(t, "CALL_ESTABLISHED")
	in.shows(t, "webcall status --json", `"established"`)
}

// startPebble starts an ACME authority on the machine, with the certificate of package httptest.
func (in *installation) startPebble(t *testing.T) (p *process.Process) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	must(t, err)
	process.Files{
		"pebble.pem":  string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"pebble.key":  string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"pebble.json": `{"pebble": {"listenAddress": "127.0.0.1:14000", "certificate": "pebble.pem", "privateKey": "pebble.key", "httpPort": 80}}`,
	}.Write(t, in.dir)
	cmd := process.Options{Dir: in.dir}.Command("pebble", "-config", "pebble.json")
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"}
	in.machine.Do(t, func() { p = run(t, "Pebble", cmd) })
	p.Expect(t, "Listening on")
	return p
}

func leaveMessage(t *testing.T, client *http.Client, url, text string) {
	t.Helper()
	body, err := json.Marshal(map[string]string{"id": rand.Text(), "group": "default", "text": text})
	must(t, err)
	response, err := client.Post(url+"message", "text/plain", strings.NewReader(string(body)))
	must(t, err)
	if must(t, response.Body.Close()); response.StatusCode != http.StatusNoContent {
		t.Fatalf("the message gets %s", response.Status)
	}
}
