package webcall

import (
	"testing"
	"testing/synctest"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/webcall/call"
)

// heldFiles is a role.MissedLog whose writes the test completes.
type heldFiles chan func() cdr.Missed

func (heldFiles) Accepts(cdr.MissedKind) error { return nil }

func (f heldFiles) Write(m cdr.Missed, written func()) error {
	f <- func() cdr.Missed { written(); return m }
	return nil
}

// fixedState is a role.Host that has only a state.
type fixedState struct {
	role.Host
	st *state.State
}

func (f fixedState) State() *state.State { return f.st }

func TestAMessageIsConfirmedByTheFilesAndWrittenByASuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, files := ha.Memory(), make(heldFiles, 3)
		defer func() { _ = store.Close() }()
		serve := func() *group {
			g := &group{node: &node{cfg: func() Config { return Config{} }}, ctx: t.Context(), env: role.Env{
				Host:  fixedState{st: stateWithSales(t)},
				Store: store, Missed: files, Serving: func() bool { return true },
				Do: func(_ string, fn func(*transaction.Layer, error)) { fn(nil, nil) },
			}}
			var records []ha.Record
			store.Range(0, func(r ha.Record) bool { records = append(records, r); return true })
			g.restore(records)
			return g
		}
		g, m := serve(), admittedMessage{Entry: cdr.Missed{ID: "1", Kind: cdr.MissedMessage, Text: "call me"}}
		for range 2 {
			if reply := g.storeMessage(m); reply.Code != 503 || len(files) != 1 {
				t.Fatalf("got %+v with %d writes, want 503 with one", reply, len(files))
			}
		}
		first := <-files
		serve()
		if got := (<-files)(); got.Text != "call me" {
			t.Errorf("the successor writes %+v", got)
		}
		first()
		synctest.Wait()
		if serve(); g.storeMessage(m).Code != 0 || len(files) > 0 {
			t.Error("a message that the files have is refused, or written again")
		}
	})
}

func TestOnlyAWebURLIsPassedOnAsThePage(t *testing.T) {
	for page, want := range map[string]string{"javascript:alert(1)": "", "https://example.org/": "https://example.org/"} {
		p := call.Params{Page: page}
		if row, event := entryOf(cdr.MissedMessage, p).Page, eventData(p).Visitor.Page; row != want || event != want {
			t.Errorf("%s is listed as %q, and sent as %q", page, row, event)
		}
	}
}
