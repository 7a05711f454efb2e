package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"bellwether/media/relay/session"
)

// Relay is the media gateway of the node.
type Relay interface {
	Reports() []session.Report
	Totals() session.Totals
}

func relayDesc(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

var (
	descRelaySessions = relayDesc("bellwether_media_sessions", "Sessions of the node's media relay: one for each relayed phone or trunk in a call.")
	descRelayOneWay   = relayDesc("bellwether_media_one_way_sessions", "Sessions of the media relay with sound in one direction only.")
	descRelayPackets  = relayDesc("bellwether_media_packets_total", "Packets that the sessions of the media relay accepted.")
	descRelayDropped  = relayDesc("bellwether_media_dropped_total", "Packets that the media relay dropped: from elsewhere, malformed, looping or not authentic.")
	descRelayLoss     = relayDesc("bellwether_media_loss_ratio", "Mean packet loss of the relayed sessions with sound, 0 to 1; 0 without any.")
	descRelayJitter   = relayDesc("bellwether_media_jitter_seconds", "Mean interarrival jitter of the relayed sessions with sound; 0 without any.")
	descRelayMOS      = relayDesc("bellwether_media_mos", "Mean estimated MOS of the relayed sessions with sound in both directions, 1 to 4.5; 0 without any.")

	descOffloaded        = relayDesc("bellwether_media_offloaded_streams", "Streams of the media relay that the kernel forwards: one for each direction.")
	descOffloadedPackets = relayDesc("bellwether_media_offloaded_packets_total", "The part of bellwether_media_packets_total that the kernel forwarded.")

	descTranscoded    = relayDesc("bellwether_media_transcoded_sessions", "Sessions of the media relay that convert between two codecs.")
	descCodecsUp      = relayDesc("bellwether_media_codec_process_up", "0 while the codec process of the media relay cannot start, else 1.")
	descNotTranscoded = prometheus.NewDesc("bellwether_media_transcoding_refused_total", "Calls without a common codec that were not admitted for transcoding.", []string{"cause"}, nil)
)

func collectRelay(ch chan<- prometheus.Metric, relay Relay) {
	if relay == nil {
		return
	}
	var n, scored, loss, jitter, mos float64
	for _, r := range relay.Reports() {
		s := r.Summary(true)
		if s.MOS > 0 || r.OneWay() {
			n, loss, jitter = n+1, loss+s.LossPercent/100, jitter+s.JitterMS/1000
		}
		if s.MOS > 0 {
			scored, mos = scored+1, mos+s.MOS
		}
	}
	gauge := func(d *prometheus.Desc, v float64) { ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v) }
	totals := relay.Totals()
	gauge(descRelaySessions, float64(totals.Sessions))
	gauge(descRelayOneWay, float64(totals.OneWay))
	gauge(descRelayLoss, loss/max(n, 1))
	gauge(descRelayJitter, jitter/max(n, 1))
	gauge(descRelayMOS, mos/max(scored, 1))
	ch <- prometheus.MustNewConstMetric(descRelayPackets, prometheus.CounterValue, float64(totals.Packets))
	ch <- prometheus.MustNewConstMetric(descRelayDropped, prometheus.CounterValue, float64(totals.Dropped))
	gauge(descOffloaded, float64(totals.Offloaded))
	ch <- prometheus.MustNewConstMetric(descOffloadedPackets, prometheus.CounterValue, float64(totals.OffloadedPackets))
	gauge(descTranscoded, float64(totals.Transcoded))
	collectAMR(ch, descRelayAMR, totals.AMRFailures)
	if totals.CodecsDown {
		gauge(descCodecsUp, 0)
	} else {
		gauge(descCodecsUp, 1)
	}
	ch <- prometheus.MustNewConstMetric(descNotTranscoded, prometheus.CounterValue, float64(totals.Refused.CPU), "cpu")
	ch <- prometheus.MustNewConstMetric(descNotTranscoded, prometheus.CounterValue, float64(totals.Refused.CodecProcess), "codec_process")
}
