package p2p

import (
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"bellwether/appliance/trust/ringca"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// The CA of a ring beside a cluster is derived from the cluster's secret, which no other PN
// knows, and from a setting. So each pn worker is a holder, also on an empty disk.
const (
	// caSetting has the CA's number, and behind a space a random text. A ring with the derived CA has none.
	caSetting = "pn.ca"
	// finishedSetting has the value of caSetting once no earlier CA is trusted.
	finishedSetting = "pn.ca-finished"
	// firstCA is that of a new ring, alike at two workers that start together.
	firstCA = "1"
)

// proposeTimeout ends the wait for a cluster without a majority.
const proposeTimeout = 10 * time.Second

// clusterCA is what a cluster's state says of its ring's CA.
type clusterCA struct {
	name     string // "": there is none
	number   uint64
	finished bool
}

func caOf(st *state.State) (ca clusterCA) {
	ca.name, _ = st.Setting(caSetting)
	finished, _ := st.Setting(finishedSetting)
	number, _, _ := strings.Cut(ca.name, " ")
	ca.number, _ = strconv.ParseUint(number, 10, 32)
	ca.finished = ca.name == firstCA || ca.name != "" && ca.name == finished
	return ca
}

// endsDerived reports whether the derived CA may have been given up.
func (ca clusterCA) endsDerived() bool { return ca.finished || ca.number > 1 }

func (ca clusterCA) seed(st *state.State) []byte {
	seed, _ := hkdf.Key(sha256.New, st.Secret(), nil, "bellwether ring CA "+ca.name, 32) // fails only for a longer key
	return seed
}

func propose(ctx context.Context, process role.Process, name, value string) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	result, err := process.Propose(ctx, state.Command{Set: &state.Set{Name: name, Value: value}})
	if err == nil {
		err = result.Check()
	}
	if err != nil {
		return fmt.Errorf("store the ring's CA in the cluster: %w", err)
	}
	return nil
}

// foundCA gives a ring a CA, if no worker has ever run. It comes before a worker publishes its address.
func (w *worker) foundCA(ctx context.Context, process role.Process) error {
	for name := range process.State().Settings() {
		if name == caSetting || strings.HasPrefix(name, peerSetting) {
			return nil
		}
	}
	if _, err := os.Stat(filepath.Join(w.dir, journalDir)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return propose(ctx, process, caSetting, firstCA)
}

// followCluster has a worker hold the CA that its cluster names. A state that is stale, or
// from a backup, brings no earlier CA back.
func (t *trust) followCluster() error {
	if t.node.worker == nil {
		return nil
	}
	st := t.node.process.State()
	return t.hold(st, caOf(st))
}

func (t *trust) hold(st *state.State, ca clusterCA) error {
	return t.learn(func(k *ringca.Keyring) (*ringca.Keyring, error) {
		if ca.name == "" || ca.number < k.Log().Number {
			return k, nil
		}
		next, err := k.Hold(ca.seed(st), ca.number, time.Now())
		if err == nil && ca.finished && !next.Log().Finished {
			return next.Finish()
		}
		return next, err
	})
}

// tellCluster keeps a worker on an empty disk from trusting an earlier CA.
func (t *trust) tellCluster(ctx context.Context) error {
	if t.node.worker == nil {
		return nil
	}
	ca, log := caOf(t.node.process.State()), t.keyring.Load().Log()
	if ca.name == "" || ca.finished || !log.Finished || log.Number != ca.number {
		return nil
	}
	return propose(ctx, t.node.process, finishedSetting, ca.name)
}

func (t *trust) replaceInCluster(ctx context.Context) error {
	st := t.node.process.State()
	ca := clusterCA{number: max(caOf(st).number, t.keyring.Load().Log().Number) + 1}
	ca.name = fmt.Sprint(ca.number, " ", rand.Text())
	if err := propose(ctx, t.node.process, caSetting, ca.name); err != nil {
		return err
	}
	return t.hold(st, ca)
}
