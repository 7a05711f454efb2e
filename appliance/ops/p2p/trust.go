package p2p

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/appliance/trust/ringca"
	"bellwether/cscf/pn"
	"bellwether/ha/chord"
)

// TrustFile, in a PN's directory, has its ringca.Keyring.
const TrustFile = "trust.json"

// The services by which PNs keep their trust alike. The names are on the wire.
const (
	compareService = "trust.compare"
	keyService     = "trust.key"
	admitService   = "trust.admit"
)

const (
	// Statements are compared over each new link and after each change, compareTries times at
	// most; and with any PN each compareSeconds.
	compareTries   = 5
	compareSeconds = 30
)

// trust keeps a PN's keyring on disk and up to date. It is an overlay.Trust and a pn.Trust.
type trust struct {
	node     Node
	settings Settings
	dial     dialer
	keyring  atomic.Pointer[ringca.Keyring]
	pn       atomic.Pointer[pn.PN] // nil until it has started
	wake     chan struct{}         // capacity 1

	changing sync.Mutex
	unsaved  bool

	mu     sync.Mutex
	linked map[chord.Peer]bool // those to compare with
}

func (s Settings) owner() ringca.PN {
	return ringca.PN{Peer: s.Peer(), Domain: s.Ring.Domain, Derived: s.Ring.key("ca")}
}

func (n Node) saveKeyring(k *ringca.Keyring) error {
	if err := durable.WriteFile(filepath.Join(n.Dir, TrustFile), k.Encode(), 0o600); err != nil {
		return fmt.Errorf("store the PN's keys: %w", err)
	}
	return nil
}

var errUncertified = errors.New("this PN has no valid certificate for its address, so the others refuse it; run bellwether pn ca install")

// readKeyring returns a new keyring if none is stored.
func readKeyring(dir string, s Settings) (k *ringca.Keyring, stored bool, err error) {
	file := filepath.Join(dir, TrustFile)
	b, err := smallfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return ringca.New(s.owner(), !s.CA), false, nil
	} else if err != nil {
		return nil, false, err
	} else if k, err = ringca.Decode(s.owner(), b); err != nil {
		return nil, false, fmt.Errorf("read %s: %w; restore it, or remove it and run bellwether pn ca install", file, err)
	}
	return k, true, nil
}

// CheckKeyring reports why the ring would refuse the PN of a directory. A holder certifies itself when it starts.
func CheckKeyring(dir string, s Settings) error {
	k, _, err := readKeyring(dir, s)
	if err == nil && !k.Certified() && !k.Derived() && !k.Holder() {
		return errUncertified
	}
	return err
}

// CreatesTokens reports whether the PN of a directory can.
func CreatesTokens(dir string, s Settings) bool {
	k, _, err := readKeyring(dir, s)
	return err == nil && (k.Holder() || k.Derived() && !k.HasCA())
}

// openTrust reads the PN's keyring. A directory of format 1 gets one.
func (n Node) openTrust(s Settings, dial dialer) (*trust, error) {
	t := &trust{node: n, settings: s, dial: dial, wake: make(chan struct{}, 1), linked: map[chord.Peer]bool{}}
	k, stored, err := readKeyring(n.Dir, s)
	if err != nil {
		return nil, err
	}
	t.unsaved = !stored
	t.keyring.Store(k)
	if k.Holder() { // whose address may have changed
		err = t.learn(func(k *ringca.Keyring) (*ringca.Keyring, error) { return k.Recertify(time.Now()) })
	}
	if err = errors.Join(err, t.followCluster()); err != nil {
		n.Log.Error("certify this PN", "err", err)
	}
	if k := t.keyring.Load(); !k.Certified() && !k.Derived() {
		n.Log.Error(errUncertified.Error())
	}
	return t, nil
}

// Certificate is that of overlay.Trust.
func (t *trust) Certificate() *tls.Certificate { return t.keyring.Load().Certificate() }

// Verify is that of overlay.Trust. A PN that has been cut off so hears of removals over its first link.
func (t *trust) Verify(peer chord.Peer, chain []*x509.Certificate) error {
	err := t.keyring.Load().Verify(peer, chain)
	if err == nil && peer != "" {
		t.compareSoon(peer)
	}
	return err
}

// Sign is that of pn.Trust.
func (t *trust) Sign(token []byte) []byte { return t.keyring.Load().Sign(token) }

// Signed is that of pn.Trust.
func (t *trust) Signed(peer chord.Peer, token, signature []byte) bool {
	return t.keyring.Load().Signed(peer, token, signature)
}

type keyringChange = func(*ringca.Keyring) (*ringca.Keyring, error)

// change makes a change that counts only when it is on disk.
func (t *trust) change(fn keyringChange) error { return t.apply(fn, true) }

// learn makes a change that counts at once, so that a full disk keeps no removed PN in.
func (t *trust) learn(fn keyringChange) error { return t.apply(fn, false) }

func (t *trust) apply(fn keyringChange, mustSave bool) error {
	t.changing.Lock()
	k := t.keyring.Load()
	next, err := fn(k)
	if err == nil && next != k {
		errSave := t.save(next)
		if mustSave && errSave != nil {
			err = errSave
		} else if t.keyring.Store(next); errSave != nil {
			t.node.Log.Error("a change of who belongs to the ring is not on disk yet", "err", errSave)
		}
		t.unsaved = errSave != nil
	}
	t.changing.Unlock()
	if err != nil || next == k {
		return err
	}
	t.report(k, next)
	if p := t.pn.Load(); p != nil {
		p.Peers.Ring.Recheck() // which has the others compared with
	}
	t.compareSoon()
	return nil
}

// save also keeps a program without keyrings, and a PN that has lost its keyring, from trusting the ring's secret again.
func (t *trust) save(k *ringca.Keyring) error {
	if err := t.node.saveKeyring(k); err != nil || !k.HasCA() {
		return err
	}
	if s, err := Load(t.node.Dir); err == nil && !s.CA { // a worker has no settings
		s.CA, s.Version = true, settingsVersion
		return t.node.save(s)
	}
	return nil
}

func (t *trust) report(before, after *ringca.Keyring) {
	log, gone := t.node.Log, before.Gone()
	if ca := after.Log().CA; ca != before.Log().CA {
		log.Info("a CA is installed", "fingerprint", fingerprint(ca))
	} else if after.Log().Finished && !before.Log().Finished {
		log.Info("only the ring's present CA is trusted from now on", "fingerprint", fingerprint(ca))
	}
	for _, peer := range after.Gone() {
		if !slices.Contains(gone, peer) {
			log.Warn("a PN is removed from the ring, and refused from now on", "peer", peer)
		}
	}
	if before.Holder() && !after.Holder() {
		log.Info("this PN has deleted the CA's key")
	} else if after.Holder() && !before.Holder() {
		log.Info("this PN holds the CA's key")
	}
}

func (t *trust) compareSoon(peers ...chord.Peer) {
	t.mu.Lock()
	for _, peer := range peers {
		t.linked[peer] = true
	}
	t.mu.Unlock()
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// attach has a PN use the keyring, which follows the ring's from when that PN serves until
// stop is called. It must be the last to set cfg.Serving.
func (t *trust) attach(cfg *pn.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	serving := cfg.Serving
	cfg.Trust, cfg.Ring.Trust = t, t
	cfg.Serving = func(p *pn.PN) {
		t.pn.Store(p)
		p.Peers.Handle(compareService, t.answerComparison)
		p.Peers.Handle(keyService, func(_ context.Context, _ chord.Peer, request []byte) ([]byte, error) {
			return t.keyring.Load().GiveKey(request)
		})
		p.Peers.Handle(admitService, t.answerAdmission)
		wg.Go(func() { t.compareLinked(ctx) })
		wg.Go(func() { t.tend(ctx, p) })
		if serving != nil {
			serving(p)
		}
	}
	return func() { cancel(); wg.Wait() }
}

func (t *trust) compareLinked(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	busy := map[chord.Peer]bool{} // t.mu guards it
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.wake:
		}
		t.mu.Lock()
		if !t.keyring.Load().HasCA() {
			clear(t.linked)
		}
		for peer := range t.linked {
			if busy[peer] {
				continue
			}
			busy[peer] = true
			delete(t.linked, peer)
			wg.Go(func() {
				for range compareTries {
					if _, err := t.compare(ctx, peer); err == nil || !pause(ctx) || t.isGone(peer) {
						break
					}
				}
				t.mu.Lock()
				delete(busy, peer)
				t.mu.Unlock()
				t.compareSoon()
			})
		}
		t.mu.Unlock()
	}
}

func (t *trust) isGone(peer chord.Peer) bool { return slices.Contains(t.keyring.Load().Gone(), peer) }

// pause waits a second, and reports false if ctx ends first.
func pause(ctx context.Context) bool {
	select {
	case <-time.After(time.Second):
		return true
	case <-ctx.Done():
		return false
	}
}

func (t *trust) tend(ctx context.Context, p *pn.PN) {
	for seconds := 1; ; seconds++ {
		t.changing.Lock()
		t.unsaved = t.unsaved && t.save(t.keyring.Load()) != nil
		t.changing.Unlock()
		if err := errors.Join(t.followCluster(), t.tellCluster(ctx), t.fetchKey(ctx, "")); err != nil && ctx.Err() == nil && seconds%compareSeconds == 0 {
			t.node.Log.Warn("keep the ring's CA", "err", err)
		}
		t.forgetGone()
		if seconds%compareSeconds == 0 {
			if up, _ := p.Peers.SuperNodes(); len(up) > 0 {
				t.compareSoon(up[rand.N(len(up))])
			}
		}
		if !pause(ctx) {
			return
		}
	}
}

// forgetGone is repeated, since a PN that has not heard of a removal names that PN to the others.
func (t *trust) forgetGone() {
	for _, peer := range t.keyring.Load().Gone() {
		t.pn.Load().Directory.ForgetHere(peer)
	}
}

// fetchKey gets the CA's key for a PN that has been named as a holder, from one holder or, with "", from any.
func (t *trust) fetchKey(ctx context.Context, from chord.Peer) (err error) {
	k := t.keyring.Load()
	if k.Holder() || !k.Log().Holds(k.Key()) {
		return nil
	}
	request, take := k.RequestKey()
	for _, holder := range t.otherHolders() {
		if from != "" && holder != from {
			continue
		}
		var answer []byte
		if answer, err = t.pn.Load().Peers.Ask(ctx, holder, keyService, request); err == nil {
			err = t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) { return take(k, answer) })
		}
		if err == nil {
			break
		}
	}
	return err
}

// otherHolders returns those that are down last.
func (t *trust) otherHolders() []chord.Peer {
	var first, last []chord.Peer
	_, down := t.pn.Load().Peers.SuperNodes()
	for _, holder := range t.keyring.Load().Log().Holders() {
		if slices.Contains(down, holder) {
			last = append(last, holder)
		} else if holder != t.settings.Peer() {
			first = append(first, holder)
		}
	}
	return append(first, last...)
}

// comparison is what two PNs say of the statements of one CA. Its CBOR keys are on the wire.
type comparison struct {
	CA         ringca.Key `cbor:"1,keyasint"` // zero in an answer: the PN does not trust it
	Sum        [32]byte   `cbor:"2,keyasint"`
	Statements [][]byte   `cbor:"3,keyasint,omitempty"` // if the sums differ
	Standing   standing   `cbor:"4,keyasint,omitzero"`  // in an answer
}

// standing is what a PN says of itself.
type standing struct {
	Key    ringca.Key `cbor:"1,keyasint"`
	CA     ringca.Key `cbor:"2,keyasint"` // the newest, if it has a valid certificate of that
	Holder bool       `cbor:"3,keyasint"`
}

func (t *trust) standing() standing {
	k := t.keyring.Load()
	s := standing{Key: k.Key(), Holder: k.Holder()}
	if k.Certified() {
		s.CA = k.Log().CA
	}
	return s
}

// merge takes the other PN's statements, and returns this one's side.
func (t *trust) merge(theirs comparison) (ours comparison, err error) {
	if theirs.Statements != nil {
		err = t.learn(func(k *ringca.Keyring) (*ringca.Keyring, error) { return k.Merge(theirs.CA, theirs.Statements) })
	}
	for _, log := range t.keyring.Load().Logs() {
		if log.CA == theirs.CA {
			if ours = (comparison{CA: log.CA, Sum: log.Sum}); ours.Sum != theirs.Sum {
				ours.Statements = log.Statements()
			}
		}
	}
	return ours, err
}

func (t *trust) answerComparison(ctx context.Context, from chord.Peer, request []byte) ([]byte, error) {
	var theirs comparison
	if err := cbor.Unmarshal(request, &theirs); err != nil {
		return nil, err
	}
	ours, err := t.merge(theirs)
	if err != nil {
		return nil, err
	}
	_ = t.fetchKey(ctx, from) // so that a new holder has it when the command ends; tend tries again
	ours.Standing = t.standing()
	return cbor.Marshal(ours)
}

// compare leaves this PN and another with the same statements of the CAs that both trust.
func (t *trust) compare(ctx context.Context, peer chord.Peer) (s standing, err error) {
	if peer == t.settings.Peer() {
		return t.standing(), nil
	}
	for _, log := range t.keyring.Load().Logs() {
		ours := comparison{CA: log.CA, Sum: log.Sum}
		for round := 0; round == 0 || round == 1 && ours.Statements != nil; round++ {
			request, _ := cbor.Marshal(ours) // its types always encode
			answer, err := t.pn.Load().Peers.Ask(ctx, peer, compareService, request)
			var theirs comparison
			if err == nil {
				err = cbor.Unmarshal(answer, &theirs)
			}
			if err == nil {
				ours, err = t.merge(theirs)
			}
			if err != nil {
				return s, err
			}
			s = theirs.Standing
		}
	}
	return s, nil
}
