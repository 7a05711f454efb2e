package guard

import (
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestATrustedPeerIsNotLimitedWhileItIsListed(t *testing.T) {
	g, now := New(Config{Messages: Rate{PerSecond: 1, Burst: 2}}), time.Now()
	st, _ := state.New().Apply(1, []state.Command{{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}})
	g.Follow(st)
	for _, tt := range []struct {
		peers string
		want  int
	}{{"192.0.2.0/28", 10}, {"192.0.2.99", 2}} {
		st, _ = st.Apply(st.Index()+1, []state.Command{{Set: &state.Set{Name: state.TrustedPeersSetting, Value: tt.peers}}})
		g.Follow(st)
		passed := 0
		for range 10 {
			if g.Admit(Source{Addr: netip.MustParseAddr("192.0.2.7")}, now).Passes() {
				passed++
			}
		}
		if passed != tt.want {
			t.Errorf("with the peers %s, %d messages passed, want %d", tt.peers, passed, tt.want)
		}
	}
}
