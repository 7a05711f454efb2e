package pcscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/role"
	"bellwether/cscf/rx"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// WithRx returns the P-CSCF's kind with bearers from a PCRF, unless client is nil.
func WithRx(kind role.Kind, client *rx.Client) role.Kind {
	if client == nil {
		return kind
	}
	start := kind.Start
	kind.Serve, kind.Diameter = client.Serve, client.Status
	kind.Start = func(env role.Env) (role.Role, error) {
		r, err := start(env)
		if err == nil {
			r.(*CSCF).StartRx(env, client)
		}
		return r, err
	}
	return kind
}

// StartRx has the calls of handsets get bearers. It is called before the first request.
func (c *CSCF) StartRx(env role.Env, client *rx.Client) {
	env.Log = c.log
	c.bearers = client.Start(env, &c.counters, func(user, why string) { c.noteRefusal(user, "%s", why) })
}

func handsetAt(e alg.Edge) rx.Handset {
	return rx.Handset{ID: e.ID, Addr: e.Flow.Remote.Addr().Unmap().WithZone(""), User: e.User}
}

// passSDP is alg.ALG.Pass. Rx sees the message as the phone does: with the phone's own addresses,
// and the relay's for the far end.
func (c *CSCF) passSDP(l *transaction.Layer, m *sipmsg.Message, from alg.Direction, e alg.Edge) (refusal int) {
	observed := c.bearers != nil && (!m.IsRequest() || m.ToTag() != "")
	if observed && from == alg.FromAccess {
		c.bearers.Observe(l, m, rx.Phone, handsetAt(e))
	}
	if refusal = c.alg.Pass(l, m, from, e); observed && from == alg.FromCore && refusal == 0 {
		c.bearers.Observe(l, m, rx.Far, handsetAt(e))
	}
	return refusal
}

// beginBearer follows the call of an initial INVITE, if its phone is a handset. m is the outgoing form of r.
func (c *CSCF) beginBearer(r *transaction.Request, m *sipmsg.Message, from alg.Direction, b *binding, e alg.Edge) {
	if c.bearers == nil || b == nil || m.Method() != "INVITE" || m.ToTag() != "" {
		return
	}
	// A binding that is gone stands for a flow that has answered a digest challenge.
	switch sim, password := c.schemes(b.AOR); {
	case !sim || password && (b.Gone || c.bearers.UsesPassword(b.ID)):
	case from == alg.FromAccess:
		c.bearers.Begin(r.Layer(), r.Message, rx.Phone, handsetAt(e))
	default:
		c.bearers.Begin(r.Layer(), m, rx.Far, handsetAt(e))
	}
}

// reofferBearer takes the second try of an INVITE to a phone, which may be nil, and returns it.
func (c *CSCF) reofferBearer(l *transaction.Layer, m *sipmsg.Message, e alg.Edge) *sipmsg.Message {
	if c.bearers != nil && m != nil {
		c.bearers.Observe(l, m, rx.Far, handsetAt(e))
	}
	return m
}

// schemes says what the phones of a user may register with.
func (c *CSCF) schemes(aor string) (sim, password bool) {
	st := c.core.State()
	sub, known := st.SubscriberByIdentity(aor)
	if !known || st.External(sub.IMPI) {
		return true, true
	}
	return sub.Schemes()&state.AKAv1 != 0, sub.Schemes()&^state.AKAv1 != 0
}

// registeredForBearers follows an accepted REGISTER, once the table has its result.
func (c *CSCF) registeredForBearers(register *sipmsg.Message, reg *registration) {
	if c.bearers == nil {
		return
	}
	addr := handsetAt(alg.Edge{Flow: reg.flow}).Addr
	if len(reg.removes) > 0 && !slices.ContainsFunc(c.Lookup(reg.aor), func(b role.Binding) bool { return b.Flow.Remote.Addr() == reg.flow.Remote.Addr() }) {
		c.bearers.Deregistered(reg.aor, addr)
	}
	b := c.table.binding(reg.id)
	if sim, password := c.schemes(reg.aor); !sim || !password {
		return
	}
	if b == nil || b.Gone {
		c.bearers.NoteScheme(reg.id, false, time.Time{})
		return
	}
	password := c.bearers.UsesPassword(b.ID) // an unchallenged refresh may show neither
	for v := range register.Values(sipmsg.Authorization) {
		_, params, _ := sipmsg.ParseAuth(v)
		if response, _ := params.Value("response"); response != "" {
			algorithm, _ := params.Value("algorithm")
			password = !strings.HasPrefix(strings.ToUpper(algorithm), "AKA")
		}
	}
	c.bearers.NoteScheme(b.ID, password, b.Expires)
}
