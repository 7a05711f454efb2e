//go:build !race || soak

package backup

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
)

//test:soak
func TestFlipsAndCutsAllOverABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSample(t, false)
		for _, p := range s.parts {
			for at := p.start - tarBlock; at < p.end; at += 7 {
				s.wantFlip(p, at)
				s.wantCut(at)
			}
		}
	})
}

//test:long
func TestFourteenNightsHoldTheAudioOnceAndEachRestores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.calls = bytes.Repeat(o.calls, 2*pieceSize/len(o.calls)+1)
		byHand := o.backUp()
		o.start()
		for range 16 {
			m := o.leave(alice, 5000)
			pass(day)
			must(t, o.mailbox(alice).Delete(t.Context(), m))
			o.change(func() { o.calls = append(o.calls, "{}\n"...) })
		}
		all := o.list()
		if len(all) != 15 || all[0].File != byHand || o.usedBytes() > all[0].Bytes*9/4 {
			t.Fatalf("%d backups take %d bytes, and one has %d", len(all), o.usedBytes(), all[0].Bytes)
		}
		for _, l := range all[1:] {
			if b := opened(t, l.File); b.Manifest.Contents.Messages != 3 || fmt.Sprint(b.Manifest.Contents) != fmt.Sprint(l.Contents) || l.Made.Local().Hour() != 3 {
				t.Errorf("%s has %+v, and had %+v", l.File, b.Manifest.Contents, l.Contents)
			}
		}
		if b := opened(t, alone(t, all[14].File)); b.Unresolved != nil || b.Manifest.Contents.Messages != 3 {
			t.Errorf("the newest by itself has %+v", b.Manifest.Contents)
		}
		if b := opened(t, alone(t, all[1].File)); b.Unresolved == nil || len(b.Manifest.Contents.Lacks) != 1 || b.Manifest.Contents.Messages != 1 {
			t.Errorf("the oldest by itself has %+v", b.Manifest.Contents)
		}
		must(t, os.Remove(byHand))
		restored := emptyOffice(t)
		must(t, restored.restore(all[1].File))
		restored.start()
		restored.wantMessages(alice, 2)
		o.wantAlarm("")
	})
}
