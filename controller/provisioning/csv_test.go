package provisioning_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/provisioning"
	"bellwether/controller/state"
)

func FuzzRead(f *testing.F) {
	f.Add("impi,impus,password\nalice@b.test,sip:alice@b.test,hush\n")
	f.Add("impi,impus,ha1_md5\na@b,tel:+1 | !sip:a@b sip:c@d,0123456789abcdef0123456789abcdef\n")
	f.Add("impi,k,op,amf\na@b,0396eb317b6d1c36f19c1c84cd6ffd16,ff53bade17df5d4e793073ce9d7579fa,8000\n")
	f.Add("\"")
	f.Add("Title\r\nIMSI;Ki;OPC;MSISDN\r\n001010000000001;0396eb317b6d1c36f19c1c84cd6ffd16;ff53bade 17df5d4e 793073ce 9d7579fa;4930\r\n")
	f.Add("| username | ha1 |\n| 7 | 0123456789abcdef0123456789abcdef |\n")
	f.Add(`[{"imsi":"001010000000001","msisdn":["4930"],"security":{"amf":null}}]`)
	f.Add("Number,name,mailbox,pin,email,caller_id,busy_dest,findmefollow_grplist,pickup_group\n21,Ann,yes,4711,a@b,A <030555021>,\"ext-local,vmb21,1\",21-22#,x\n")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := provisioning.Read("f", strings.NewReader(text), "b.test", nil)
		all := file.Updates
		if (len(all) == 0) == (err == nil) {
			t.Fatalf("%d subscribers, error %v", len(all), err)
		}
		for _, s := range all {
			if err := s.Check(); err != nil {
				t.Errorf("accepted what cannot be stored: %v", err)
			}
			if err := state.CheckUserName(s.Name); err != nil {
				t.Errorf("accepted a name that cannot be stored: %v", err)
			}
			if again, err := provisioning.Identities(provisioning.Notation(s.Identities), ""); err != nil || !cmp.Equal(again, s.Identities) {
				t.Errorf("notation %q reads as %v, %v", provisioning.Notation(s.Identities), again, err)
			}
		}
	})
}
