package registration

import (
	"testing"
	"time"
)

func TestWhichContactsASIMReplaces(t *testing.T) {
	const imei, otherIMEI = `;+sip.instance="<urn:gsma:imei:35000000-000001-0>"`, `;+sip.instance="<urn:gsma:imei:35000000-000002-0>"`
	plain, handset := Contact{URI: "sip:192.0.2.1"}, Contact{URI: "sip:192.0.2.2", Params: otherIMEI}
	for _, tt := range []struct {
		name     string
		old      Contact
		wish     Wish
		replaced bool
	}{
		{"another handset", plain, Wish{Contact: handset, SIM: true}, true},
		{"no SIM", plain, Wish{Contact: handset, Password: true}, false},
		{"an emergency contact", Contact{URI: plain.URI + ";sos"}, Wish{Contact: handset, SIM: true}, false},
		{"by an emergency contact", plain, Wish{URI: handset.URI + ";sos", SIM: true}, false},
		{"a desk phone of the same user", plain, Wish{Contact: handset, SIM: true, Password: true}, false},
		{"that user's last handset", Contact{URI: plain.URI, Params: imei}, Wish{Contact: handset, SIM: true, Password: true}, true},
		{
			"another flow of the handset", Contact{URI: plain.URI, Params: imei + ";reg-id=1", Outbound: true},
			Wish{URI: handset.URI, Params: imei + ";reg-id=2", Outbound: true, SIM: true}, false,
		},
	} {
		now := time.Now()
		tt.old.Expires, tt.wish.Lifetime = now.Add(time.Hour), time.Hour
		got, refusal := Rules{Max: time.Hour, MaxContacts: 10}.Merge([]Contact{tt.old}, []Wish{tt.wish}, false, Contact{CallID: "new"}, now)
		if refusal != nil || len(got) == 0 || (len(got) == 1) != tt.replaced {
			t.Errorf("%s: got %+v, %+v", tt.name, got, refusal)
		}
	}
}
