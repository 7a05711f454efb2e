package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
)

func issued(t testing.TB) string {
	t.Helper()
	ca, err := pki.CreateCA("c1", "lab")
	if err != nil {
		t.Fatal(err)
	}
	_, text, err := Issue(ca, "alice", api.Operator, time.Hour, []string{"192.0.2.1:7401", "[2001:db8::1]:7401"})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestAFileThatIsNotWholeIsRefused(t *testing.T) {
	good := issued(t)
	parts := strings.SplitAfter(good, "-----\n") // begin and end of certificate, key, authority
	for _, tt := range []struct{ name, text, want string }{
		{"whole", good, ""},
		{"empty", "", "failed to find any PEM data"},
		{"without the key", strings.Join(parts[:2], ""), "found a certificate rather than a key"},
		{"without the authority", strings.Join(parts[:4], ""), "the certificate of the cluster is missing"},
		{"the authority alone", strings.Join(parts[4:], ""), "found a certificate rather than a key"},
		{"something large", strings.Repeat("a", maxFile+1), "it has more than 65536 bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.pem")
			if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			p, err := Load(path)
			if tt.want == "" {
				if err != nil || p.Name != "alice" || p.Cluster.Name != "lab" || len(p.Addresses) != 2 {
					t.Errorf("Load = %v, %v", p, err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "name the one that bellwether access grant wrote") {
				t.Errorf("Load = %v, want %q", err, tt.want)
			}
		})
	}
}

func TestAHostGetsThePortOfTheCluster(t *testing.T) {
	p, err := parse([]byte(issued(t)))
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{
		"192.0.2.9": "192.0.2.9:7401", "gate.example.org": "gate.example.org:7401", "gate.example.org:443": "gate.example.org:443",
		"2001:db8::9": "[2001:db8::9]:7401", "[2001:db8::9]": "[2001:db8::9]:7401", "[2001:db8::9]:1": "[2001:db8::9]:1",
	} {
		if got := p.withPort(host); got != want {
			t.Errorf("%s becomes %s, want %s", host, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(issued(f)))
	f.Add([]byte(controllers))
	f.Fuzz(func(t *testing.T, text []byte) {
		if p, err := parse(text); err == nil && (p.Name == "" || p.Cluster.ID == "") {
			t.Errorf("a file of nobody, or for nothing, is taken: %v", p)
		}
	})
}
