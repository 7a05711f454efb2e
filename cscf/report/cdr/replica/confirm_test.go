package replica

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"bellwether/cscf/report/cdr"
)

// The records of a are copied to b, and its status says so.
func TestOnlyAHolderThatAnswersConfirmsACopy(t *testing.T) {
	for name, tt := range map[string]struct {
		then    func(*cluster)
		holders []string // nil: no copy is confirmed
	}{
		"all are up":                        {func(*cluster) {}, []string{"b"}},
		"the node is down":                  {func(c *cluster) { c.stop("a") }, []string{"b"}},
		"another takes the holder's place":  {func(c *cluster) { c.stop("b") }, []string{"c"}},
		"no other node is up":               {func(c *cluster) { c.stop("b", "c") }, nil},
		"the node and its holder are down":  {func(c *cluster) { c.stop("a", "b") }, nil},
		"the holder has restarted meantime": {func(c *cluster) { c.stop("a", "b"); c.start("b") }, nil},
		"the holder is up with an empty disk": {func(c *cluster) {
			c.stop("b")
			must(c.t, os.RemoveAll(c.path("b")))
			c.start("b")
		}, []string{"b"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, "a", "b", "c")
				c.write("a", 3)
				settle()
				tt.then(c)
				got := Confirm(t.Context(), c.current(), c.call, "a")
				if got.Copied != (tt.holders != nil) || got.Copied && !slices.Equal(got.Holders, tt.holders) {
					t.Fatalf("got %+v, want the holders %v", got, tt.holders)
				}
				if page, _ := c.catalog("a").List(t.Context(), cdr.Query{Limit: 10}); got.Copied && len(page) != 3 {
					t.Errorf("the other nodes list %d of 3 records", len(page))
				}
			})
		})
	}
}
