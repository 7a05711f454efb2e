//go:build interop

package phones

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
)

const asteriskModules = `res_timing_timerfd res_pjproject res_rtp_asterisk res_srtp res_pjsip
res_sorcery_config res_sorcery_memory res_sorcery_astdb res_pjsip_session res_pjsip_pubsub res_pjsip_sdp_rtp
res_pjsip_authenticator_digest res_pjsip_registrar res_pjsip_endpoint_identifier_ip res_pjsip_endpoint_identifier_user
res_pjsip_caller_id res_pjsip_dlg_options res_pjsip_logger res_pjsip_nat res_pjsip_rfc3326
chan_pjsip pbx_config bridge_simple bridge_native_rtp app_dial app_echo codec_alaw codec_ulaw codec_a_mu`

// asterisk is an instance of the Asterisk that packaging/asterisk.sh has unpacked.
type asterisk struct {
	ns        netns.Namespace
	root, dir string
}

// startAsterisk starts one with the given endpoints, and the dial plan of its default context.
func startAsterisk(t *testing.T, ns netns.Namespace, name, endpoints, extensions string) asterisk {
	t.Helper()
	a := asterisk{ns, os.Getenv("ASTERISK_ROOT"), e2e.Dir(t)}
	folders := fmt.Sprintf("[directories]\nastmoddir=%s/asterisk/modules\nastdatadir=%s/usr/share/asterisk\n", filepath.Dir(a.loader(t)), a.root)
	for _, folder := range strings.Fields("etc varlib db key cache spool run log") {
		folders += fmt.Sprintf("ast%sdir=%s\n", folder, a.dir)
	}
	for file, text := range map[string]string{
		"asterisk":   folders,
		"modules":    "[modules]\nautoload=no\nload=" + strings.Join(strings.Fields(asteriskModules), ".so\nload=") + ".so",
		"logger":     "[logfiles]\nconsole=warning,error,notice,verbose",
		"rtp":        "[general]\nrtpstart=20000\nrtpend=20999\nicesupport=no",
		"pjsip":      "[udp]\ntype=transport\nbind=0.0.0.0\n" + endpoints,
		"extensions": "[default]\n" + extensions,
		"stasis":     "", "pjproject": "", "acl": "",
	} {
		writeFile(t, a.dir, file+".conf", text+"\n")
	}
	for _, file := range strings.Fields("cdr cel features manager udptl ccss indications") {
		writeFile(t, a.dir, file+".conf", "[general]\n")
	}
	p := newPhone("Asterisk", account{user: name})
	p.options(t, nil, func(line string) {
		if p.log(line); strings.Contains(line, "Asterisk Ready") {
			p.report(ready, "")
		}
	}).Start(t, a.command(t, "-f", "-n", "-vvv"))
	p.await(t, ready, "")
	t.Log(a.console(t, "core show version"))
	a.console(t, "pjsip set logger on")
	return a
}

func (a asterisk) loader(t *testing.T) string {
	found, _ := filepath.Glob(a.root + "/usr/lib/*/ld-linux-*")
	if a.root == "" || len(found) == 0 {
		t.Fatal("ASTERISK_ROOT names no unpacked Asterisk; run make interop")
	}
	return found[0]
}

func (a asterisk) command(t *testing.T, args ...string) *exec.Cmd {
	loader := a.loader(t)
	lib := filepath.Dir(loader)
	cmd := a.ns.Command(append([]string{loader, "--library-path", lib + ":" + a.root + "/usr/lib", a.root + "/usr/sbin/asterisk", "-C", a.dir + "/asterisk.conf"}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+a.dir, "OPENSSL_CONF=/dev/null", "OPENSSL_MODULES="+lib+"/ossl-modules")
	return cmd
}

func (a asterisk) console(t *testing.T, line string) string {
	t.Helper()
	out, err := a.command(t, "-rx", line).Output()
	must(t, err)
	return string(out)
}

// awaitIdle waits until no call is left.
func (a asterisk) awaitIdle(t *testing.T) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		if out := a.console(t, "core show channels"); !strings.Contains(out, "\n0 active channels") {
			return fmt.Errorf("calls are left at Asterisk:\n%s", out)
		}
		return nil
	})
}

// asteriskAccount is an endpoint that registers with the test's password.
func asteriskAccount(name string, options ...string) string {
	return fmt.Sprintf("[%[1]s]\ntype=aor\nmax_contacts=1\nremove_existing=yes\n"+
		"[%[1]s]\ntype=auth\nusername=%[1]s\npassword=%[2]s\n"+
		"[%[1]s]\ntype=endpoint\naors=%[1]s\nauth=%[1]s\nallow=alaw,ulaw\n%[3]s\n", name, e2e.Password, strings.Join(options, "\n"))
}
