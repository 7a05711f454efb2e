package front

import (
	"testing"

	"bellwether/controller/link"
	"bellwether/cscf/sipmsg"
)

// TestAnEngineIsHeardAtAnEntry as if it had a link, and answered from there, however
// many refusals it earns for the phones behind it.
func TestAnEngineIsHeardAtAnEntry(t *testing.T) {
	f := newFront(t, newCluster(t))
	w, far := connect(t, f, i1), newPhone(t) // a worker process of another node
	request := message("REGISTER sip:ims.test SIP/2.0")
	m, err := sipmsg.Parse([]byte(request))
	if err != nil {
		t.Fatal(err)
	}
	seals, refusal := link.NewSeals("c1", secret), m.Response(403, "", "s").Bytes()
	for range 500 {
		far.send(f.Addr('i'), string(seals.Append(nil, &link.SIP{To: i1, From: p2, Epoch: 1, Raw: []byte(request)})))
		s := w.next(t)
		if s.To != i1 || s.From != p2 || string(s.Raw) != request || s.Flow.Remote != far.addr {
			t.Fatalf("the worker gets %+v", s)
		}
		answer := seals.Append(nil, &link.SIP{To: p2, From: i1, Epoch: 1, Raw: refusal})
		if err := w.far.SendSIP(&link.SIP{From: i1, Epoch: 1, Entry: 'i', Flow: s.Flow, Raw: answer}); err != nil {
			t.Fatal(err)
		}
		if got, from := far.receive(); got.Status() != 403 || from != f.Addr('i') {
			t.Fatalf("the other process gets %s from %s", got.Bytes(), from)
		}
	}
	// What shows a wrong seal is a stranger's: no I-CSCF takes it for a P-CSCF's.
	far.send(f.Addr('i'), string(link.NewSeals("c1", []byte("guessed")).Append(nil, &link.SIP{To: i1, From: p2, Epoch: 1, Raw: []byte(request)})))
	if s := w.next(t); s.From != 0 || s.Flow.Transport != sipmsg.UDP {
		t.Errorf("a forged seal counts: %+v", s)
	}
}
