package dialplan

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"bellwether/controller/state"
)

// BenchmarkRoutes has 100,000 random prefixes of 4 to 9 digits under ten country codes, and
// dials a number under each in random order. cpu-ns/op holds on a busy machine too.
func BenchmarkRoutes(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	st := apply(b, cluster(b, "DE", world), set(state.ClassSetting, state.ClassPremium))
	var uris []string
	for st.RouteCount() < 100_000 {
		routes := make([]state.Route, state.MaxRouteChanges)
		for i := range routes {
			code := []int{31, 32, 33, 34, 39, 41, 43, 46, 48, 49}[random.IntN(10)]
			number := fmt.Sprintf("+%d%d", code, 100_000_000+random.IntN(900_000_000))
			routes[i], uris = state.Route{Match: number[:5+random.IntN(6)], Trunk: "b"}, append(uris, "tel:"+number)
		}
		st = apply(b, st, state.PutRoutes(routes...))
	}
	run := func(name string, op func(uri string)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			before := cpuNanoseconds(b)
			for i := 0; b.Loop(); i++ {
				op(uris[i%len(uris)])
			}
			b.ReportMetric((cpuNanoseconds(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
	found, empty := make([][]*state.Route, 0, 16), state.New()
	run("lookup", func(uri string) { found = st.MatchRoutes(found[:0], false, uri[len("tel:"):]) })
	run("outgoing", func(uri string) { Outgoing(st, domain, alice, uri, "id") })
	run("access", func(string) { Network{Domain: domain}.Access(st) })
	run("alarm", func(string) { Network{Domain: domain}.Routes(st) })
	run("subscriber", func(string) { Outgoing(st, domain, alice, bob, "id") })
	run("emergency", func(uri string) { Emergency(st, uri) })
	run("unused", func(string) { Outgoing(empty, domain, alice, bob, "id") })
	run("change", func(uri string) { apply(b, st, state.PutRoutes(state.Route{Match: uri[len("tel:"):], Trunk: "a"})) })
}

func cpuNanoseconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return float64(usage.Utime.Nano() + usage.Stime.Nano())
}
