//go:build integration || soak

package webcall

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/media/codec/tone"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// program is a running program and its output.
type program struct {
	name string
	cmd  *exec.Cmd
	stop func()

	mu     sync.Mutex
	output bytes.Buffer
	read   int // of output, by expect
}

var statusLine = regexp.MustCompile(`\r?\[\d:\d\d:\d\d\] audio=[^\r\n]*?\(bit/s\)( efps=\S+)?\s*|\d+:\{[^{]*CALL_RTCP.*?\}\}\},`)

func run(t *testing.T, name string, cmd *exec.Cmd) *program {
	t.Helper()
	p := &program{name: name, cmd: cmd}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p, p, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	must(t, cmd.Start())
	p.stop = sync.OnceFunc(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})
	t.Cleanup(func() {
		if p.stop(); t.Failed() {
			text := statusLine.ReplaceAllString(p.output.String(), "")
			t.Logf("the end of the output of %s:\n%s", name, text[max(len(text)-6000, 0):])
		}
	})
	return p
}

func (p *program) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(b)
}

// expect waits for output after what was expected before, and returns the submatches.
func (p *program) expect(t *testing.T, pattern string) (match []string) {
	t.Helper()
	re := regexp.MustCompile(pattern)
	eventually.Holds(t, soak.HangTimeout, p.name+" prints "+pattern, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		rest := p.output.String()[p.read:]
		at := re.FindStringIndex(rest)
		if at == nil {
			return errors.New("it does not")
		}
		match, p.read = re.FindStringSubmatch(rest), p.read+at[1]
		return nil
	})
	return match
}

// count returns how often the program has printed a text.
func (p *program) count(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(p.output.String(), text)
}

// startKamailio runs testdata/kamailio.cfg, with further arguments such as its defines.
func startKamailio(t *testing.T, addr netip.Addr, args ...string) *program {
	t.Helper()
	dir := e2e.Dir(t)
	database := filepath.Join(dir, "database")
	must(t, os.CopyFS(database, os.DirFS("/usr/share/kamailio/dbtext/kamailio")))
	template, err := os.ReadFile("testdata/kamailio.cfg")
	must(t, err)
	config := strings.NewReplacer("@ADDRESS@", addr.String(), "@DATABASE@", database, "@PASSWORD@", e2e.Password).Replace(string(template))
	must(t, os.WriteFile(filepath.Join(dir, "kamailio.cfg"), []byte(config), 0o600))
	args = append(args, "-f", filepath.Join(dir, "kamailio.cfg"), "-DD", "-E", "-m", "32", "-M", "8", "-Y", dir)
	p := run(t, "Kamailio", exec.Command("/usr/sbin/kamailio", args...))
	eventually.Holds(t, soak.HangTimeout, "Kamailio listens", func() error {
		c, err := net.Dial("tcp", netip.AddrPortFrom(addr, 5060).String())
		if err != nil {
			return err
		}
		return c.Close()
	})
	return p
}

// freePort returns a TCP port that nothing listens on.
func freePort(t *testing.T, addr netip.Addr) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", netip.AddrPortFrom(addr, 0).String())
	must(t, err)
	must(t, l.Close())
	return netip.MustParseAddrPort(l.Addr().String())
}

// phone is a baresip that sends a tone and records what it hears.
type phone struct {
	*program
	uri     string
	hz      float64
	dir     string
	control net.Conn
}

// On loopback baresip sends RTP from 127.0.0.1 whatever its SIP address is, so its SDP must say so.
const baresipConfig = `module_path /usr/lib/baresip/modules
net_interface %[4]s
sip_listen %[1]s
ctrl_tcp_listen %[5]s
rtp_ports 30000-32000
module stdio.so
%[6]s
module g711.so
module vp8.so
module ausine.so
module aubridge.so
module sndfile.so
module fakevideo.so
module_tmp uuid.so
module_tmp account.so
module_app contact.so
module_app menu.so
module_app presence.so
module_app ctrl_tcp.so
audio_source ausine,%.0[2]f
ausrc_srate 48000
ausrc_channels 2
audio_player aubridge,speaker
audio_alert aubridge,bell
video_source fakevideo,nil
video_display fakevideo,nil
video_size 176x144
video_fps 10
snd_path %[3]s
`

// startPhone starts an agent's phone. Without a domain it is called at its address.
// parameters are those of its account, config further lines of its configuration.
func startPhone(t *testing.T, user string, addr netip.Addr, hz float64, domain, parameters string, config ...string) *phone {
	t.Helper()
	sip, control, media := netip.AddrPortFrom(addr, 5060), netip.AddrPortFrom(addr, 4444), "127.0.0.1"
	host := addr.String()
	if addr.Is6() { // all tests share ::1
		sip, control, media = freePort(t, addr), freePort(t, addr), addr.String()
		host = sip.String()
	} else if !addr.IsLoopback() {
		media = host
	}
	p := &phone{uri: "sip:" + user + "@" + domain, hz: hz, dir: e2e.Dir(t)}
	account := fmt.Sprintf("<%s>;auth_pass=%s;regint=600;%s\n", p.uri, e2e.Password, parameters)
	if domain == "" {
		p.uri += host
		account = fmt.Sprintf("<%s>;regint=0;%s\n", p.uri, parameters)
	}
	for name, text := range map[string]string{
		"config":   fmt.Sprintf(baresipConfig, sip, hz, p.dir, media, control, strings.Join(config, "\n")),
		"accounts": account, "contacts": "<sip:web@" + cmp.Or(domain, host) + ">\n",
	} {
		must(t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
	}
	cmd := exec.Command("stdbuf", "-oL", "baresip", "-f", p.dir)
	_, err := cmd.StdinPipe() // for the module stdio, which prints chat
	must(t, err)
	p.program = run(t, "baresip "+user, cmd)
	eventually.Holds(t, soak.HangTimeout, "baresip listens", func() (err error) {
		p.control, err = net.Dial("tcp", control.String())
		return err
	})
	t.Cleanup(func() { _ = p.control.Close() })
	go func() { _, _ = bufio.NewReader(p.control).WriteTo(p.program) }() // its events
	if domain != "" {
		p.expect(t, `200 OK .*\[1 binding\]`)
	}
	return p
}

func (p *phone) command(t *testing.T, command, params string) {
	t.Helper()
	text, err := json.Marshal(map[string]string{"command": command, "params": params})
	must(t, err)
	_, err = fmt.Fprintf(p.control, "%d:%s,", len(text), text)
	must(t, err)
}

func (p *phone) event(t *testing.T, name string) { t.Helper(); p.expect(t, `"type":"`+name+`"`) }

func (p *phone) answer(t *testing.T) {
	t.Helper()
	p.event(t, "CALL_INCOMING")
	p.command(t, "accept", "")
	p.event(t, "CALL_ESTABLISHED")
}

// recorded returns what the phone has heard in its last call.
func (p *phone) recorded() []int16 {
	files, _ := filepath.Glob(filepath.Join(p.dir, "*-dec.wav"))
	if len(files) == 0 {
		return nil
	}
	b, _ := os.ReadFile(slices.Max(files))
	if len(b) < wavHeader {
		return nil
	}
	return samples(b, int(binary.LittleEndian.Uint32(b[28:])))
}

const wavHeader = 44 // bytes

// samples returns the first channel of a WAV file, at tone.Rate.
func samples(wav []byte, bytesPerSecond int) (pcm []int16) {
	for i := wavHeader; i+2 <= len(wav); i += max(2, bytesPerSecond/tone.Rate) {
		pcm = append(pcm, int16(binary.LittleEndian.Uint16(wav[i:])))
	}
	return pcm
}

// hears waits until the phone has recorded the visitor's tone from now on.
func (p *phone) hears(t *testing.T) {
	t.Helper()
	records(t, p.name+" hears the visitor", p.recorded, isVisitor(p.hz))
}

// isVisitor tells the visitor's tone from a phone's own.
func isVisitor(own float64) func([]int16) error {
	return func(pcm []int16) error {
		if d, ok := tone.Detect(pcm, []float64{visitorHz, own}); !ok || d.Hz != visitorHz || d.SNR < 6 {
			return fmt.Errorf("it hears %+v", d)
		}
		return nil
	}
}

// records waits until check accepts 300 ms that are recorded from now on.
func records(t *testing.T, what string, recorded func() []int16, check func([]int16) error) {
	t.Helper()
	const window = 3 * tone.Block
	from := len(recorded())
	eventually.Holds(t, soak.HangTimeout, what, func() error {
		pcm := recorded()
		if len(pcm) < from { // another file
			from = 0
		}
		if len(pcm) < from+window {
			return fmt.Errorf("it has recorded %d samples", len(pcm)-from)
		}
		return check(pcm[len(pcm)-window:])
	})
}
