package translator

import (
	"bytes"
	"testing"

	"github.com/pion/rtcp"
)

// feedback is what receiver 9 says about a stream, and about stream 7.
func feedback(t testing.TB, ssrc, highest, lost uint32) []byte {
	seq := uint16(highest)
	blocks := []rtcp.ReceptionReport{{SSRC: 7, LastSequenceNumber: 5}, {SSRC: ssrc, FractionLost: 3, TotalLost: lost, LastSequenceNumber: highest}}
	b, err := rtcp.Marshal([]rtcp.Packet{
		&rtcp.SenderReport{SSRC: 9, Reports: blocks},
		&rtcp.ReceiverReport{SSRC: 9, Reports: blocks},
		&rtcp.TransportLayerNack{SenderSSRC: 9, MediaSSRC: ssrc, Nacks: []rtcp.NackPair{{PacketID: seq - 40, LostPackets: 5}, {PacketID: seq}}},
		&rtcp.TransportLayerNack{SenderSSRC: 9, MediaSSRC: 7, Nacks: []rtcp.NackPair{{PacketID: 4}}},
		&rtcp.PictureLossIndication{SenderSSRC: 9, MediaSSRC: ssrc},
		&rtcp.FullIntraRequest{SenderSSRC: 9, FIR: []rtcp.FIREntry{{SSRC: 7}, {SSRC: ssrc}}},
		&rtcp.ReceiverEstimatedMaximumBitrate{SenderSSRC: 9, Bitrate: 1e6, SSRCs: []uint32{7, ssrc}},
		&rtcp.ExtendedReport{SenderSSRC: 9, Reports: []rtcp.ReportBlock{
			&rtcp.StatisticsSummaryReportBlock{SSRC: ssrc, BeginSeq: seq - 40, EndSeq: seq}, &rtcp.VoIPMetricsReportBlock{SSRC: ssrc},
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

var mapping = Mapping{From: 1, To: 2, Offset: 1000, Highest: 1<<16 + 12, Lost: 30}

func TestASourceGetsFeedbackInItsOwnNumbers(t *testing.T) {
	got, want := feedback(t, 2, 5<<16+1010, 34), feedback(t, 1, 1<<16+10, 4)
	if lost, _ := mapping.Reverse(got); lost != 34 || !bytes.Equal(got, want) {
		t.Errorf("got %d lost and\n% x, want 34 and\n% x", lost, got, want)
	}
}

func FuzzMapping(f *testing.F) {
	f.Add(feedback(f, 2, 1010, 34))
	f.Fuzz(func(t *testing.T, data []byte) {
		b, identity := bytes.Clone(data), Mapping{From: 2, To: 2}
		identity.Forward(b)
		if identity.Reverse(b); !bytes.Equal(b, data) {
			t.Errorf("a mapping onto itself gave % x", b)
		}
		mapping.Forward(b)
		mapping.Reverse(b)
	})
}
