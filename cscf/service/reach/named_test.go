package reach

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

func TestEverySpellingOfATargetIsJudged(t *testing.T) {
	const replaces = "?Replaces=a%3Bto-tag%3Db%3Bfrom-tag%3Dc>"
	c := Call{Domain: "x", EmergencyNumbers: []string{"4444"}, State: office(t,
		state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
		state.PutTrunk(state.Trunk{Name: "t", Server: "sip:192.0.2.1"}), state.PutRoutes(state.Route{Match: "+", Trunk: "t"}),
	)}
	for _, test := range []struct {
		referTo, joined string
		byNetwork       bool
		want            Verdict
	}{
		{referTo: "<sip:2@x>", want: NoCall},
		{referTo: "<sip:2@192.168.1.20:5062;transport=tcp>", want: NoCall},
		{referTo: `"Mobile" <tel:+49-171-2345678>`, want: Allowed},
		{referTo: "<sip:dave@elsewhere>", want: NoRoute},
		{referTo: "<sip:*98@x>", want: NoRoute},
		{referTo: "<sip:2@x;method=BYE>", want: NoCall},
		{referTo: "<sip:2@x;method=REFER?Refer-To=sip:112%40x>", want: Forbidden},
		{referTo: "<sip:09001234567@x;method=INVITE?Subject=x>", want: Forbidden},
		{referTo: "<sip:(0900)%20123-4567;isub=1@elsewhere>", want: Forbidden},
		{referTo: "<sip:09001234567>", want: Forbidden},
		{referTo: "<callto:112>", want: Forbidden},
		{referTo: "<sip:4444@x>", want: Forbidden},
		{referTo: "<URN:service:SOS.fire>", want: Forbidden},
		{referTo: "<sip:%2331%23+49112@x>", want: Forbidden},
		{referTo: "<sip:%2A67112@x>", want: Forbidden},
		{referTo: "<sip:2@x>, <sip:112@x>", want: Forbidden},
		{referTo: "<sip:*972@x>", want: NoRoute},
		{referTo: "<sip:voicemail@elsewhere;target=sip%3A%2A98%40x>", want: Forbidden},
		{referTo: "112", want: Forbidden},
		{referTo: "<sip:112@x" + replaces, want: Forbidden},
		{referTo: "<sip:112@x" + replaces, joined: "sip:2@x", want: Forbidden},
		{referTo: "<sip:00442079460000@x" + replaces, joined: "tel:+442079460000", want: NoCall},
		{referTo: "<sip:*722@x" + replaces, joined: "sip:*722@x", want: Forbidden},
		{referTo: "<sip:09001234567@x>", byNetwork: true, want: NoRoute},
		{referTo: "<sip:112@x>", byNetwork: true, want: Forbidden},
		{referTo: "<sip:112@x" + replaces, byNetwork: true, want: NoCall},
	} {
		m, author := sipmsg.NewRequest("REFER", "sip:3@x"), "sip:1@x"
		if m.Add(sipmsg.ReferTo, test.referTo); test.byNetwork {
			author = ""
		}
		if got := c.JudgeRefer(author, m, test.joined); got != test.want {
			t.Errorf("%+v: the verdict is %d", test, got)
		}
	}
}
