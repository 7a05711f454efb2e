package frontproc

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/appliance/sys/espdev"
	"bellwether/controller/api"
	"bellwether/controller/front/esp"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

const (
	sequenceInterval = time.Second // of the reports; as much can be replayed after a takeover
	expiryRounds     = 30          // of those intervals
	retryRounds      = 5           // each try may start the helper
	probesPerRound   = 500         // handsets; each idle one is paged
	reportsPerQuery  = 2000
)

// ipsecState is the node's ESP gateway, and why it does not work.
type ipsecState struct {
	gateway atomic.Pointer[esp.Gateway]
	failure atomic.Pointer[error]
}

// wantsESP also holds for the sets that outlast the setting.
func (p *Process) wantsESP(st *state.State) bool {
	mode, _ := st.Setting(ipsec.ModeSetting)
	return !p.cfg.Witness() && (ipsec.Enabled(mode) || p.front.Sets() > 0)
}

// runIPsec opens the gateway once it is wanted, and reports to the P-CSCFs, until ctx ends.
func (p *Process) runIPsec(ctx context.Context) {
	if p.os.Virtual != nil {
		return // the gateway needs real sockets
	}
	for round := 1; ctx.Err() == nil; round++ {
		if !p.wantsESP(p.ctl.State()) {
			p.ipsec.failure.Store(nil)
		} else if p.ipsec.err() == nil || round%retryRounds == 0 {
			p.ipsec.failure.Store(new(p.openESP()))
		}
		if p.ipsec.gateway.Load() != nil {
			p.front.ProbeHandsets(probesPerRound)
			p.reportSequences(ctx)
		}
		if round%expiryRounds == 0 {
			p.front.ExpireSets(time.Now())
		}
		select {
		case <-ctx.Done():
		case <-p.front.SetsWaiting():
		case <-cadence.After(sequenceInterval):
		}
	}
	if g := p.ipsec.gateway.Load(); g != nil {
		g.Close()
	}
}

func (p *Process) openESP() error {
	if p.ipsec.gateway.Load() == nil {
		device, err := espdev.Open()
		if err != nil {
			return err
		}
		g, err := esp.New(device, p.front, p.log)
		if err != nil {
			return err
		}
		p.front.StartESP(g)
		defer p.ipsec.gateway.Store(g)
	}
	return p.front.ListenESP()
}

func (p *Process) reportSequences(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sequenceInterval)
	defer cancel()
	var wg sync.WaitGroup
	for group, reports := range p.front.SetReports() {
		wg.Go(func() {
			for some := range slices.Chunk(reports, reportsPerQuery) {
				if _, err := role.AskOnce(ctx, p.hub.Role(group), service.IPsecQuery, some); err != nil {
					p.front.KeepReports(some)
				}
			}
		})
	}
	wg.Wait()
}

func (s *ipsecState) err() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// ownAlarms are those that only this node knows of.
func (p *Process) ownAlarms() []api.Alarm {
	alarms, node := p.backups.Alarms(), p.cfg.Node.Name
	if err := p.ipsec.err(); err != nil {
		alarms = append(alarms, alarm.IPsecUnavailable.Alarm(node, node, "node "+node+" cannot do IPsec: "+err.Error()))
	}
	return append(alarms, p.offloadAlarms()...)
}

var (
	descIPsecUp    = prometheus.NewDesc("bellwether_ipsec_up", "1 while this node can send and receive ESP, else 0.", nil, nil)
	descIPsecSets  = prometheus.NewDesc("bellwether_ipsec_sets", "Sets of security associations at this node, temporary ones included.", nil, nil)
	descESPPackets = prometheus.NewDesc("bellwether_esp_packets_total", "ESP packets that were accepted or sent.", []string{"direction"}, nil)
	descESPDropped = prometheus.NewDesc("bellwether_esp_dropped_total", "Packets that IPsec has dropped.", []string{"cause"}, nil)
)

type ipsecCollector struct{ p *Process }

func (ipsecCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descIPsecUp, descIPsecSets, descESPPackets, descESPDropped} {
		ch <- d
	}
}

func (c ipsecCollector) Collect(ch chan<- prometheus.Metric) {
	var up float64
	var stats esp.Stats
	if g := c.p.ipsec.gateway.Load(); g != nil {
		if stats = g.Stats(); c.p.ipsec.err() == nil {
			up = 1
		}
	}
	ch <- prometheus.MustNewConstMetric(descIPsecUp, prometheus.GaugeValue, up)
	ch <- prometheus.MustNewConstMetric(descIPsecSets, prometheus.GaugeValue, float64(c.p.front.Sets()))
	ch <- prometheus.MustNewConstMetric(descESPPackets, prometheus.CounterValue, float64(stats.Received), "in")
	ch <- prometheus.MustNewConstMetric(descESPPackets, prometheus.CounterValue, float64(stats.Sent), "out")
	for cause, n := range stats.Dropped {
		ch <- prometheus.MustNewConstMetric(descESPDropped, prometheus.CounterValue, float64(n), string(cause))
	}
}
