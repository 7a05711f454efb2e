package bridge

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"bellwether/media/offer"
)

func TestSpeechIsHardlyEverTakenForAKey(t *testing.T) {
	files, err := filepath.Glob("../../mediaserver/ivr/prompt/audio/*.ul")
	must(t, err)
	packets, silenced := 0, 0
	for _, file := range files {
		speech, err := os.ReadFile(file)
		must(t, err)
		var g toneGuard
		for packet := range slices.Chunk(speech, frameSize) {
			spoken := slices.Clone(packet)
			g.filter(offer.PCMU, packet)
			packets++
			if !bytes.Equal(packet, spoken) {
				silenced++
			}
		}
	}
	t.Logf("%d of %d packets are silenced", silenced, packets)
	if packets == 0 || silenced*1000 > packets {
		t.Error("want at most one in a thousand")
	}
}
