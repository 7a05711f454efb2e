// Package asterisk runs the Asterisk that packaging/asterisk.sh has unpacked, and that
// $ASTERISK_ROOT names. It listens on UDP port 5060 of a network namespace.
//
// The package's sample configuration is not used, so only the modules listed here are
// loaded. Music and prompts are tones. Whatever goes wrong fails the test that asked.
package asterisk

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// The tones that Asterisk plays.
const (
	MusicHz  = 2000
	PromptHz = 2500 // also of the sound "menu", which lasts a minute
)

const modules = `res_timing_timerfd res_pjproject res_rtp_asterisk res_srtp res_pjsip res_musiconhold res_format_attr_vp8
res_sorcery_config res_sorcery_memory res_sorcery_astdb res_pjsip_session res_pjsip_pubsub res_pjsip_sdp_rtp
res_pjsip_authenticator_digest res_pjsip_registrar res_pjsip_endpoint_identifier_ip res_pjsip_endpoint_identifier_user
res_pjsip_caller_id res_pjsip_dlg_options res_pjsip_logger res_pjsip_nat res_pjsip_rfc3326 res_pjsip_refer
res_pjsip_messaging res_pjsip_dtmf_info res_pjsip_empty_info
res_pjsip_outbound_publish res_pjsip_exten_state res_pjsip_pidf_body_generator
chan_pjsip pbx_config bridge_simple bridge_native_rtp bridge_softmix app_dial app_echo app_queue app_read
codec_alaw codec_ulaw codec_a_mu format_wav`

// noise is the lines of SIP that a failed test does not print.
var noise = regexp.MustCompile(`(?m)^((Via|Max-Forwards|Allow|Accept\S*|Server|User-Agent|Content-Length|Authorization|WWW-Authenticate):.*|[vost]=.*|a=(rtpmap|fmtp|ptime|maxptime).*|\r?)\n`)

// Config is what the owner of an Asterisk writes.
type Config struct {
	Endpoints string        // sections of pjsip.conf
	DialPlan  string        // the context default, which other contexts may follow
	Files     process.Files // such as queues.conf
	Modules   string        // further ones, separated by spaces
}

// Account is an endpoint that registers one contact, with e2e.Password.
func Account(name string, options ...string) string {
	return fmt.Sprintf("[%[1]s]\ntype=aor\nmax_contacts=1\nremove_existing=yes\n"+
		"[%[1]s]\ntype=auth\nusername=%[1]s\npassword=%[2]s\n"+
		"[%[1]s]\ntype=endpoint\naors=%[1]s\nauth=%[1]s\nallow=alaw,ulaw\n%[3]s\n", name, e2e.Password, strings.Join(options, "\n"))
}

// Server is a running Asterisk. Its output has every SIP message.
type Server struct {
	*process.Process
	options      process.Options
	root, loader string
}

// Start returns when Asterisk is ready.
func Start(t testing.TB, ns netns.Namespace, name string, c Config) *Server {
	t.Helper()
	root := os.Getenv("ASTERISK_ROOT")
	loaders, _ := filepath.Glob(root + "/usr/lib/*/ld-linux-*")
	if root == "" || len(loaders) == 0 {
		t.Fatal("ASTERISK_ROOT names no unpacked Asterisk; run make interop")
	}
	s := &Server{root: root, loader: loaders[0]}
	s.options = process.Options{Name: "Asterisk " + name, Dir: e2e.Dir(t), Prefix: ns.Prefix(), Session: true, Noise: noise}
	s.configure(t, c)
	s.run(t)
	t.Log(s.Console(t, "core show version"))
	return s
}

func (s *Server) configure(t testing.TB, c Config) {
	t.Helper()
	dir := s.options.Dir
	must(t, os.Symlink(s.root+"/usr/share/asterisk/documentation", dir+"/documentation"))
	must(t, os.Mkdir(dir+"/sounds", 0o700))
	must(t, os.Mkdir(dir+"/moh", 0o700))
	files := process.Files{
		"asterisk.conf":    fmt.Sprintf("[directories]\nastmoddir=%s/asterisk/modules\n", filepath.Dir(s.loader)),
		"modules.conf":     "[modules]\nautoload=no\nload=" + strings.Join(strings.Fields(modules+" "+c.Modules), ".so\nload=") + ".so\n",
		"logger.conf":      "[logfiles]\nconsole=warning,error,notice,verbose,dtmf\n",
		"rtp.conf":         "[general]\nrtpstart=20000\nrtpend=20999\nicesupport=no\n",
		"pjsip.conf":       "[global]\ntype=global\ndebug=yes\n[udp]\ntype=transport\nbind=0.0.0.0\n" + c.Endpoints + "\n",
		"extensions.conf":  "[default]\n" + c.DialPlan + "\n",
		"musiconhold.conf": "[default]\nmode=files\ndirectory=moh\n",
		"stasis.conf":      "", "pjproject.conf": "", "acl.conf": "",

		"moh/music.wav":           sound(MusicHz, 10*tone.Rate),
		"sounds/menu.wav":         sound(PromptHz, 60*tone.Rate),
		"sounds/pbx-transfer.wav": sound(PromptHz, tone.Rate/5),
		"sounds/beep.wav":         sound(PromptHz, tone.Rate/5),
	}
	for folder := range strings.FieldsSeq("etc varlib data db key cache spool run log") {
		files["asterisk.conf"] += fmt.Sprintf("ast%sdir=%s\n", folder, dir)
	}
	for file := range strings.FieldsSeq("cdr cel features manager udptl ccss indications queues queuerules") {
		files[file+".conf"] = "[general]\n"
	}
	maps.Copy(files, c.Files)
	files.Write(t, dir)
}

func sound(hz float64, samples int) string {
	pcm := make([]int16, samples)
	tone.NewGenerator(hz, 12000).Fill(pcm)
	return string(wav.Encode(pcm))
}

func (s *Server) run(t testing.TB) {
	t.Helper()
	s.Process = s.options.Start(t, s.command("-f", "-n", "-vvv"))
	s.Expect(t, "Asterisk Ready")
}

// Restart kills Asterisk and starts it again. It keeps its registrations, and forgets its calls.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	s.Kill()
	s.run(t)
}

// Reconfigure replaces a text in pjsip.conf, and restarts Asterisk.
func (s *Server) Reconfigure(t testing.TB, from, to string) {
	t.Helper()
	b, err := os.ReadFile(s.options.Dir + "/pjsip.conf")
	must(t, err)
	process.Files{"pjsip.conf": strings.Replace(string(b), from, to, 1)}.Write(t, s.options.Dir)
	s.Restart(t)
}

func (s *Server) command(args ...string) *exec.Cmd {
	lib, dir := filepath.Dir(s.loader), s.options.Dir
	cmd := s.options.Command(append([]string{s.loader, "--library-path", lib + ":" + s.root + "/usr/lib", s.root + "/usr/sbin/asterisk", "-C", dir + "/asterisk.conf"}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+dir, "OPENSSL_CONF=/dev/null", "OPENSSL_MODULES="+lib+"/ossl-modules")
	return cmd
}

// Console returns the output of a command of Asterisk's console.
func (s *Server) Console(t testing.TB, line string) string {
	t.Helper()
	out, err := s.command("-rx", line).Output()
	must(t, err)
	return string(out)
}

// Idle returns an error if a call is left. The channel that routes MESSAGE stays for good.
func (s *Server) Idle(t testing.TB) error {
	t.Helper()
	if out := s.Console(t, "core show channels"); !strings.Contains(out, "\n0 active calls") || strings.Contains(out, "\nPJSIP/") {
		return fmt.Errorf("calls are left at %s:\n%s", s.Name, out)
	}
	return nil
}

// AwaitIdle waits until no call is left.
func (s *Server) AwaitIdle(t testing.TB) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error { return s.Idle(t) })
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
