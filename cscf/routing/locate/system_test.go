package locate

import "testing"

func FuzzHosts(f *testing.F) {
	f.Add("::1 pbx. # x\n\nnonsense pbx\n10.0.0.1")
	f.Fuzz(func(t *testing.T, text string) {
		if addrs := inHosts(text+"\n192.0.2.1 pbx", "PBX."); len(addrs) == 0 || addrs[len(addrs)-1].String() != "192.0.2.1" {
			t.Errorf("the lines before an entry hide it: %v", addrs)
		}
	})
}
