package replica

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/report/cdr"
)

func TestMessagesAreCopiedAndExpireButAreNoCallRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		c.write("n1", 2)
		log, err := cdr.Open(c.path("n1", MissedDir), 2, nil)
		must(t, err)
		must(t, log.AppendMissed([]cdr.Missed{{ID: "m", Kind: cdr.MissedMessage, Text: "call me"}}, time.Now()))
		must(t, log.Close())
		copies := make(chan []string, 1)
		c.up["n1"].Appended(time.Now(), []func(){func() {
			found, _ := filepath.Glob(c.path("n2", CopiesDir, "*.missed.jsonl"))
			copies <- found
		}})
		if len(<-copies) != 1 {
			t.Error("the message is acknowledged without its copy")
		}
		c.wantTwoCopies()

		c.stop("n1")
		catalog := NewMissedCatalog(t.Context(), c.current(), true, c.call)
		if len(catalog.Files) != 1 || len(catalog.Missing) > 0 {
			t.Fatalf("got %+v without %v", catalog.Files, catalog.Missing)
		}
		f := catalog.Files[0]
		if text, err := io.ReadAll(catalog.Open(t.Context(), f)); !strings.Contains(string(text), "call me") {
			t.Errorf("got %q, %v", text, err)
		}
		if f.Name = f.divergedName(); !f.Missed() || checkName(f.Name) != nil {
			t.Errorf("a copy that diverges becomes %s", f.Name)
		}

		c.stop("n2", "n3")
		time.Sleep(3 * 24 * time.Hour)
		c.start("n1")
		c.start("n2")
		settle()
		if left := NewMissedCatalog(t.Context(), c.current(), true, c.call).Files; len(left) > 0 {
			t.Errorf("%+v outlive the retention", left)
		}
	})
}
