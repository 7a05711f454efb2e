package scscf_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// permutations returns every order of a list.
func permutations(list []string) [][]string {
	if len(list) < 2 {
		return [][]string{list}
	}
	var out [][]string
	for i := range list {
		for _, rest := range permutations(slices.Delete(slices.Clone(list), i, i+1)) {
			out = append(out, append([]string{list[i]}, rest...))
		}
	}
	return out
}

// RFC 3261 §10.3: the contacts of one REGISTER have the same result in every order.
func TestContactsApplyInAnyOrder(t *testing.T) {
	const (
		instance = `;+sip.instance="<urn:uuid:7>"`
		flow     = instance + ";reg-id=1"
		wifi     = "<sip:a@192.0.2.1>"
		mobile   = "<sip:a@198.51.100.1>"
		ipv6     = "<sip:a@[2001:db8::77]>"
		remove   = ";expires=0"
		hour     = ";expires=3600"
	)
	for _, tt := range []struct {
		name, before   string
		register, want []string
	}{
		{"an instance moves", wifi + instance, []string{mobile + instance, wifi + instance + remove}, []string{mobile + instance + hour}},
		{"a flow moves", wifi + flow, []string{mobile + flow, wifi + flow + remove}, []string{mobile + flow + hour}},
		{"a phone without an instance ID moves", wifi, []string{mobile, wifi + remove}, []string{mobile + hour}},
		{"an instance moves to two addresses", wifi + instance, []string{mobile + instance, ipv6 + instance, wifi + instance + remove},
			[]string{mobile + instance + hour, ipv6 + instance + hour}},
		{"an instance removes its old address in a later REGISTER", mobile + instance, []string{wifi + instance + remove}, []string{mobile + instance + hour}},
		{"a flow is removed by its reg-id from any address", mobile + flow, []string{wifi + flow + remove}, nil},
		{"one URI is both added and removed", wifi, []string{wifi, wifi + remove}, []string{wifi + hour}},
		{"one URI has two lifetimes", wifi, []string{wifi + ";expires=600", wifi + ";expires=900"}, []string{wifi + ";expires=900"}},
	} {
		for _, order := range permutations(tt.register) {
			run(t, tt.name, func(t *testing.T, b *bench) {
				outbound := []string{"Supported: outbound", "Path: " + strings.TrimSuffix(b.path(1), ">") + ";ob>"}
				if resp := b.register("alice", alice, append(outbound, "Contact: "+tt.before)...); resp.Status() != 200 {
					t.Fatalf("the first REGISTER: %s", resp.Bytes())
				}
				resp := b.register("alice", alice, append(outbound, "Contact: "+strings.Join(order, ", "))...)
				if got := contacts(resp); resp.Status() != 200 || !slices.Equal(got, tt.want) {
					t.Errorf("%q: %d with %q, want 200 with %q", order, resp.Status(), got, tt.want)
				}
			})
		}
	}
}

func TestTheOldestContactGivesWay(t *testing.T) {
	start := func(b *bench, port int) int {
		b.Sleep(time.Second)
		b.call = fmt.Sprint("start", port)
		return b.register("alice", alice, fmt.Sprintf("Contact: <sip:a@192.0.2.1:%d>", port)).Status()
	}
	expect := func(t *testing.T, b *bench, ports ...int) {
		t.Helper()
		var got, want []string
		for _, binding := range b.r.Lookup(alice) {
			got = append(got, binding.Contact)
		}
		for _, port := range ports {
			want = append(want, fmt.Sprintf("sip:a@192.0.2.1:%d", port))
		}
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("contacts %q, want %q", got, want)
		}
	}
	run(t, "a softphone restarts twelve times, and a desk phone refreshes meanwhile", func(t *testing.T, b *bench) {
		for _, port := range []int{5060, 1, 2, 3, 4, 5, 6, 5060, 7, 8, 9, 10, 11, 12} {
			if status := start(b, port); status != 200 {
				t.Fatalf("port %d: %d, want 200", port, status)
			}
		}
		expect(t, b, 5060, 4, 5, 6, 7, 8, 9, 10, 11, 12)
		b.start() // the age of a contact is stored
		start(b, 13)
		expect(t, b, 5060, 5, 6, 7, 8, 9, 10, 11, 12, 13)
	})
	run(t, "a wrong password removes no contact", func(t *testing.T, b *bench) {
		b.cfg.MaxContacts = 1
		b.start()
		start(b, 1)
		b.challenged(b.ask(b.i, b.registerAs("alice", "guess", "sip:ims.test", "ims.test", "Contact: <sip:a@192.0.2.1:2>")))
		expect(t, b, 1)
	})
}
