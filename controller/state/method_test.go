package state

import (
	"net/netip"
	"testing"
)

func TestRoutesShowWhereWorkersTakeMessages(t *testing.T) {
	two := func(k Kind) *Set { return &Set{Name: MethodSetting + string(k), Value: MethodTwo} }
	for _, tt := range []struct {
		name string
		node Node
		set  *Set
		want [3]string // of the P-, I- and S-CSCF
	}{
		{"by method one: the entries", Node{P: 5060, I: 4060, S: 6060}, &Set{Name: MethodSetting + string(PCSCF), Value: MethodOne}, [3]string{"192.0.2.1:5060", "192.0.2.1:4060", "192.0.2.1:6060"}},
		{"a P-CSCF by method two", Node{P: 5060, I: 4060, S: 6060}, two(PCSCF), [3]string{"192.0.2.1:5070", "192.0.2.1:4060", "192.0.2.1:6060"}},
		{"any I-CSCF takes a request", Node{P: 5060, I: 4060, S: 6060}, two(ICSCF), [3]string{"192.0.2.1:5060", "192.0.2.1:4060", "192.0.2.1:6060"}},
		{"another entry has the port", Node{P: 5060, I: 5070, S: 6060}, two(PCSCF), [3]string{"192.0.2.1:5060", "192.0.2.1:5070", "192.0.2.1:6060"}},
		{"there is no higher port", Node{P: 65530, I: 4060, S: 6060}, two(PCSCF), [3]string{"192.0.2.1:65530", "192.0.2.1:4060", "192.0.2.1:6060"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.node.Name, tt.node.Service = "n1", netip.MustParseAddr("192.0.2.1")
			cmds := []Command{{Init: &Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}, {PutNode: &tt.node}, {Set: tt.set}}
			for _, k := range Kinds {
				cmds = append(cmds, Command{PutWorker: &Worker{ID: string(k), Kind: k, Node: "n1"}})
			}
			st, results := New().Apply(1, cmds)
			for _, r := range results {
				if err := r.Check(); err != nil {
					t.Fatal(err)
				}
			}
			for i, want := range tt.want {
				if got, ok := st.RouteAddr(GroupID(i + 1)); !ok || got.String() != want {
					t.Errorf("the %s shows %s, %v, want %s", Kinds[i], got, ok, want)
				}
			}
		})
	}
}
