//go:build interop

package webcall

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"bellwether/controller/api"
	"bellwether/media/codec/tone"
)

func TestAsteriskIsChecked(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1001,1002")
	config := " --config " + o.Config
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		checks(t, config, 0, "warning widget .*public address", "ok widget", "warning certificate .*built-in", "ok websocket", "ok registration", "ok identity", "warning presence group default",
			"ok agent 1001.* answers", "ok agent 1002.* rings", "ok audio sound arrives from 1001", "ok audio 1001.* key")
	})
	o.alice.answer(t)
	o.alice.hearsTheCheck(t)
	o.alice.Send(t, "sndcode", "5")
	wg.Wait()
	o.ended(t)

	o.run(t, strings.ReplaceAll("webcall group add faults --presence --agent 1001@ --agent 1003@ --agent 801@ --agent 999@", "@", "@"+o.server))
	checks(t, "--group faults --echo "+echoTest+config, 1, "ok presence 1001", "warning presence 801.* no presence", "ok agent 1001.* rings",
		"failed agent 1003.* no registered phone", "warning agent 801.* busy", "failed agent 999.* unknown extension", "ok audio 800.* tone back")
	o.ended(t)
	if out := o.run(t, "cdr list --json") + o.run(t, "webcall missed list --json"); strings.Contains(out, "call_id") {
		t.Errorf("the checks have left records:\n%s", out)
	}

	o.pbx.Kill()
	checks(t, config, 1, "failed server .*unreachable", "skipped registration", "skipped agent")
}

func TestAsteriskCorrectedPassword(t *testing.T) {
	const right, wrong = "username=web\npassword=", "username=web\npassword=wrong"
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1001", "--presence")
	o.pbx.Reconfigure(t, right, wrong)
	o.pbx.Expect(t, "Request 'REGISTER'") // as fail2ban reads it
	subscribes := o.pbx.Count("Request 'SUBSCRIBE'")
	if o.pbx.Expect(t, `(?s)(Request 'REGISTER'.*?){4}`); o.pbx.Count("Request 'SUBSCRIBE'") > subscribes+1 { // one may be on its way
		t.Error("SUBSCRIBE repeats the wrong password")
	}
	o.pbx.Reconfigure(t, wrong, right)
	checks(t, "--no-calls --config "+o.Config, 0, "ok registration")
	o.status(t, "the agent's presence is known", func(s api.WebCallStatus) bool { return len(s.Agents) == 1 && s.Agents[0].Presence == "open" })
}

func (p *phone) hearsTheCheck(t *testing.T) {
	t.Helper()
	records(t, "the agent hears the check's tone", p.recorded, func(pcm []int16) error {
		if d, _ := tone.Detect(pcm, []float64{550}); d.SNR < 10 {
			return fmt.Errorf("the tone is %+v", d)
		}
		return nil
	})
}
