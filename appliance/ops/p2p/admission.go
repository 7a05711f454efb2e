package p2p

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/appliance/trust/ringca"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

const (
	maxApplication = 4 << 10
	maxVerdict     = 1 << 20
	connectTimeout = 10 * time.Second // for four SYNs
	admitTimeout   = 20 * time.Second
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// application asks for a certificate. Its CBOR keys are on the wire, like those of verdict.
type application struct {
	Request []byte `cbor:"1,keyasint"`
	Passed  bool   `cbor:"2,keyasint,omitzero"` // on to a holder
}

type verdict struct {
	Grant   []byte `cbor:"1,keyasint,omitempty"`
	Refusal string `cbor:"2,keyasint,omitzero"`
}

// ErrTokenRefused means that the ring has been reached, and does not take a token.
var ErrTokenRefused = errors.New("the ring refuses the token")

// Guest is that of overlay.Trust.
func (t *trust) Guest(ctx context.Context, conn *tls.Conn) {
	request, _ := io.ReadAll(io.LimitReader(conn, maxApplication)) // a part is malformed
	if answer, err := t.answerAdmission(ctx, "", request); err == nil {
		_, _ = conn.Write(answer) // the guest asks again
		_ = conn.Close()
	}
}

// answerAdmission issues a certificate, or has a holder do so. A stranger gets no further than this PN.
func (t *trust) answerAdmission(ctx context.Context, _ chord.Peer, request []byte) ([]byte, error) {
	var a application
	if err := cbor.Unmarshal(request, &a); err != nil {
		return nil, err
	}
	var v verdict
	k := t.keyring.Load()
	err := k.Check(a.Request)
	switch {
	case err != nil:
	case k.Holder():
		ring, _ := json.Marshal(t.settings.Ring) // its types always encode
		err = t.change(func(k *ringca.Keyring) (next *ringca.Keyring, err error) {
			next, v.Grant, err = k.Admit(a.Request, time.Now(), ring)
			return next, err
		})
	case a.Passed || t.pn.Load() == nil:
		return nil, errors.New("it does not hold the CA's key")
	default:
		request, _ = cbor.Marshal(application{a.Request, true})
		for _, holder := range t.otherHolders() {
			if answer, err := t.pn.Load().Peers.Ask(ctx, holder, admitService, request); err == nil {
				return answer, nil
			}
		}
		err = errors.New("no holder of the CA's key answers; see bellwether pn ca show")
	}
	if err != nil {
		v = verdict{Refusal: err.Error()}
	}
	return cbor.Marshal(v)
}

// way takes an application to the PN of an address, and returns its verdict.
type way func(ctx context.Context, address string, application []byte) ([]byte, error)

// asGuest is the way of a machine that the ring does not know.
func asGuest(dial dialer, token ringca.Token) way {
	return func(ctx context.Context, address string, application []byte) ([]byte, error) {
		connecting, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		raw, err := dial(connecting, "tcp", address)
		if err != nil {
			return nil, err
		}
		ctx, end := context.WithTimeout(ctx, admitTimeout)
		defer end()
		context.AfterFunc(ctx, func() { _ = raw.Close() })
		conn := tls.Client(raw, &tls.Config{
			MinVersion: tls.VersionTLS13, NextProtos: []string{overlay.GuestProtocol}, InsecureSkipVerify: true,
			VerifyConnection: func(s tls.ConnectionState) error { return token.Verify(s.PeerCertificates) },
		})
		if _, err := conn.Write(application); err != nil {
			return nil, err
		}
		if err := conn.CloseWrite(); err != nil {
			return nil, err
		}
		return io.ReadAll(io.LimitReader(conn, maxVerdict))
	}
}

// apply returns the first grant. A refusal is not signed, so it ends nothing.
func apply(ctx context.Context, a ringca.Application, bootstrap string, ways ...way) (ringca.Grant, error) {
	request, _ := cbor.Marshal(application{Request: a.Request}) // its types always encode
	var causes, refusals []string
	for _, way := range ways {
		for address := range strings.FieldsSeq(bootstrap) {
			var v verdict
			answer, err := way(ctx, address, request)
			if err == nil {
				err = cbor.Unmarshal(answer, &v)
			}
			var g ringca.Grant
			if err == nil && v.Refusal == "" {
				g, err = a.Open(v.Grant)
			}
			switch {
			case ctx.Err() != nil:
				return g, ctx.Err()
			case err != nil:
				causes = append(causes, fmt.Sprintf("%s: %v", address, err))
			case v.Refusal == ringca.ErrNewKey.Error():
				return g, ringca.ErrNewKey
			case v.Refusal == "":
				return g, nil
			case !slices.Contains(refusals, v.Refusal):
				refusals = append(refusals, v.Refusal)
			}
		}
	}
	if refusals != nil {
		text := fmt.Sprintf("%.400q", strings.Join(refusals, "; "))
		return ringca.Grant{}, fmt.Errorf("%w: %s", ErrTokenRefused, text[1:len(text)-1])
	}
	return ringca.Grant{}, fmt.Errorf("%w (%s)", overlay.ErrNoRing, strings.Join(causes, "; "))
}

// enrol stores the keyring of a new PN, and returns its settings with all of the ring.
func (n Node) enrol(ctx context.Context, s Settings, dial dialer) (_ Settings, err error) {
	var k *ringca.Keyring
	switch token := s.Ring.admission; {
	case token != nil:
		a := token.Join(s.Peer())
		g, errApply := apply(ctx, a, s.Bootstrap, asGuest(dial, token.Token))
		if errApply != nil && s.NewRing {
			return s, fmt.Errorf("get a certificate, which a PN needs even to start alone: %w", errApply)
		} else if errApply != nil {
			return s, fmt.Errorf("join the ring: %w", errApply)
		}
		s.Ring, s.CA = Ring{}, true
		if json.Unmarshal(g.Ring, &s.Ring) != nil || len(s.Ring.Secret) != secretSize {
			return s, errors.New("join the ring: the holder's answer does not describe a ring")
		}
		k, err = ringca.New(s.owner(), false).Accept(a, g)
	case s.CA:
		if k, err = ringca.New(s.owner(), false).Hold(nil, 0, time.Now()); err == nil {
			k, err = k.Finish()
		}
	default:
		k = ringca.New(s.owner(), true)
	}
	if err != nil {
		return s, err
	}
	return s, n.saveKeyring(k)
}

// install gets this PN a certificate of a token's CA, and trusts that.
func (t *trust) install(ctx context.Context, text string) error {
	ring, bootstrap, err := ParseToken(text)
	switch token := ring.admission; {
	case err != nil:
		return err
	case t.node.worker != nil:
		return errors.New("a pn worker gets the CA from its cluster, by itself")
	case token == nil:
		return errors.New("the token names no CA; use the one that bellwether pn ca replace has printed")
	case !bytes.Equal(token.ring, t.settings.Ring.id()):
		return fmt.Errorf("the token is of another ring, which serves %.300q", ring.Domain)
	case slices.IndexFunc(t.keyring.Load().Logs(), func(l *ringca.Log) bool { return l.CA == token.CA }) > 0:
		return errors.New("the token is of the CA that is being replaced; use one of the new CA")
	}
	inRing := func(ctx context.Context, address string, application []byte) ([]byte, error) {
		return t.pn.Load().Peers.Ask(ctx, chord.Peer(address), admitService, application)
	}
	for _, keepKey := range []bool{true, false} {
		a := t.keyring.Load().Install(ring.admission.Token, keepKey)
		var g ringca.Grant
		if g, err = apply(ctx, a, bootstrap, inRing, asGuest(t.dial, ring.admission.Token)); err == nil {
			return t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) { return k.Accept(a, g) })
		} else if !errors.Is(err, ringca.ErrNewKey) {
			break
		}
	}
	return fmt.Errorf("install the CA: %w", err)
}
