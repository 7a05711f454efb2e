package cli

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestCompletionOffersOnlyCallIDsThatAShellTakesLiterally(t *testing.T) {
	src := cluster()
	src.CallList = nil
	plain := []string{"3c26-70.0f_1@192.0.2.7:5060", "YWJj+/ZA=="}
	ids := append(slices.Clone(plain), "--pcap=file", "a`true`1", "a`true`2", "a$(true)", "~root")
	for _, special := range "!\"#$&'()*;<>?[\\]^{|} \t\x1b" {
		ids = append(ids, "a"+string(special)+"b")
	}
	for _, id := range ids {
		src.CallList = append(src.CallList, api.Call{CallID: id, Started: at(1)})
	}
	r := run(t, Hooks{}, "", "__complete", "call", "trace", "--socket", node(t, src), "")
	got := strings.Split(strings.TrimSuffix(r.out, "\n:4\n"), "\n")
	if slices.Sort(got); !slices.Equal(got, plain) {
		t.Errorf("offered %q, want %q", got, plain)
	}
}

func TestASuggestedCommandQuotesTheIMPI(t *testing.T) {
	socket := node(t, cluster())
	add := func() result {
		return run(t, Hooks{}, "secret", "subscriber", "add", "a&b@example.test", "--password-stdin", "--socket", socket)
	}
	if r := add(); r.code != OK {
		t.Fatalf("add = %+v", r)
	}
	if r := add(); !strings.Contains(r.err, "bellwether subscriber show 'a&b@example.test'") {
		t.Errorf("the second add = %+v", r)
	}
}
