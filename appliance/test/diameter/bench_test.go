//go:build integration || soak

package diameter

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
)

// BenchmarkRoundTripInACluster measures the CPU that a Cx round trip adds to a refresh: that
// of external users less that of local users, by the number of requests (MAR and SAR). The
// S-CSCF is on the node of the Diameter connection, or on another one.
func BenchmarkRoundTripInACluster(b *testing.B) {
	b.Run("same node", func(b *testing.B) { benchmarkPlacement(b, []string{"p1"}, []string{"i2", "s2"}, []string{"p3"}) })
	b.Run("other node", func(b *testing.B) { benchmarkPlacement(b, []string{"i1"}, []string{"p2", "s2"}, []string{"i3"}) })
}

func benchmarkPlacement(b *testing.B, workers ...[]string) {
	const phones = 400 // many, because the transactions of one Call-ID are bounded
	hss := startCluster(b, "host: hss.ims.test, listen: 10.77.5.10:3868, peers: [{host: core.ims.test, role: cscf, accept: 10.77.0.0/16}]", "10.77.5.10")
	spec := clusterSpec(b, "host: core.ims.test, peers: [{host: hss.ims.test, role: hss, connect: 10.77.5.10}]", "10.77.5.1", "10.77.5.2", "10.77.5.3")
	for i := range spec.Nodes {
		spec.Nodes[i].Workers = workers[i]
	}
	core := e2e.Start(b, spec)
	awaitPeers(b, core.Nodes[1], 1)
	local, external := registerUsers(b, core, "local", phones, core.Nodes[1].P()), registerUsers(b, hss, "external", phones, core.Nodes[1].P())
	for _, concurrent := range []int{16, 200} {
		b.Run(fmt.Sprint(concurrent, " at a time"), func(b *testing.B) { measureRefreshes(b, core, hss, local, external, concurrent) })
	}
}

func measureRefreshes(b *testing.B, core, hss *localcluster.Cluster, local, external []*phone.Phone, concurrent int) {
	var atCore, atHSS time.Duration
	refresh := func(all []*phone.Phone, sign time.Duration) {
		coreBefore, hssBefore := cpu(b, core), cpu(b, hss)
		var wg sync.WaitGroup
		for some := range slices.Chunk(all, len(all)/concurrent) {
			wg.Go(func() {
				for _, p := range some {
					if err := p.Register(b.Context()); err != nil {
						b.Error(err)
					}
				}
			})
		}
		wg.Wait()
		atCore, atHSS = atCore+sign*(cpu(b, core)-coreBefore), atHSS+sign*(cpu(b, hss)-hssBefore)
	}
	before := receivedRequests(b, hss.Nodes[0])
	for b.Loop() {
		refresh(external, 1)
		refresh(local, -1)
	}
	requests := receivedRequests(b, hss.Nodes[0]) - before
	b.ReportMetric(requests/float64(b.N), "requests/op")
	b.ReportMetric(float64(atCore.Microseconds())/requests, "core-cpu-µs/request")
	b.ReportMetric(float64(atHSS.Microseconds())/requests, "hss-cpu-µs/request")
}

func registerUsers(b *testing.B, hss *localcluster.Cluster, prefix string, n int, proxy netip.AddrPort) (all []*phone.Phone) {
	for i := range n {
		provision(b, hss, fmt.Sprint(prefix, i))
		p := newPhone(b, fmt.Sprint(prefix, i), proxy)
		eventually.NoError(b, timeout, func() error { return p.Register(b.Context()) })
		all = append(all, p)
	}
	return all
}

func cpu(b *testing.B, c *localcluster.Cluster) (sum time.Duration) {
	for _, n := range c.Nodes {
		for _, pid := range n.Processes("") {
			used, err := localcluster.CPU(pid)
			must(b, err)
			sum += used
		}
	}
	return sum
}

// receivedRequests waits until the counter of an HSS, which follows the workers' reports, stops changing.
func receivedRequests(b *testing.B, n *localcluster.Node) (count float64) {
	series, changed := regexp.MustCompile(`bellwether_diameter_requests_total\{.*"received".*\} (.*)`), time.Now()
	eventually.NoError(b, timeout, func() error {
		response, err := http.Get(n.HTTP() + "/metrics")
		must(b, err)
		text, err := io.ReadAll(response.Body)
		must(b, errors.Join(err, response.Body.Close()))
		if found := series.FindSubmatch(text); found != nil {
			if now, _ := strconv.ParseFloat(string(found[1]), 64); now != count {
				count, changed = now, time.Now()
			}
		}
		if count == 0 || time.Since(changed) < 3*time.Second {
			return errors.New("the counter of requests has not settled")
		}
		return nil
	})
	return count
}
