// Package hss is a stub of a home subscriber server, for measuring other IMS
// cores: Diameter Cx (TS 29.228) over TCP with as much as Kamailio's modules ask
// for. Its users are u000000 to u999999 of one realm, made up when somebody asks
// for them; the password of u000001 is pw000001, for MD5 digest.
//
// It keeps who is registered in memory and nothing else. A peer that sends what
// is not Diameter is disconnected.
package hss

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync"
)

// Server answers for one realm.
type Server struct {
	Realm string
	SCSCF string // URI of the S-CSCF that serves everybody

	mu         sync.Mutex
	peers      int
	registered map[string]bool // public identities; false: an S-CSCF was assigned, no more
}

// Serve answers until ctx ends.
func (h *Server) Serve(ctx context.Context, l net.Listener) {
	h.registered = map[string]bool{}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var wg sync.WaitGroup
	for {
		c, err := l.Accept()
		if err != nil {
			break
		}
		wg.Go(func() {
			defer c.Close()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			h.answer(c)
		})
	}
	wg.Wait()
}

// Peers is how many have introduced themselves.
func (h *Server) Peers() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.peers
}

// answer answers one peer until it goes or talks nonsense.
func (h *Server) answer(c net.Conn) {
	r, w := bufio.NewReader(c), bufio.NewWriter(c)
	for {
		q, err := read(r)
		if err != nil {
			return
		}
		if q.flags&flagRequest == 0 {
			continue
		}
		_, err = w.Write(q.answer(h.reply(q, c.LocalAddr().(*net.TCPAddr).IP)))
		if err == nil && r.Buffered() == 0 {
			err = w.Flush()
		}
		if err != nil {
			return
		}
	}
}

// reply gives the AVPs of an answer.
func (h *Server) reply(q *message, local net.IP) avps {
	var a avps
	if s := q.find(avpSession); s != nil {
		a.bytes(avpSession, s)
	}
	a.text(avpOriginHost, "hss."+h.Realm)
	a.text(avpOriginRealm, h.Realm)
	switch q.command {
	case commandCER:
		h.mu.Lock()
		h.peers++
		h.mu.Unlock()
		a.number(avpResult, success)
		a.bytes(avpHostIP, append([]byte{0, 1}, local.To4()...))
		a.number(avpVendor, vendor3GPP)
		a.text(avpProduct, "stub HSS")
		a.number(avpSupportedVendor, vendor3GPP)
		a.number(avpAuthApplication, applicationCx)
		a.application()
	case commandDWR, commandDPR:
		a.number(avpResult, success)
	case commandUAR, commandMAR, commandSAR, commandLIR:
		a.application()
		a.number(avpAuthState, 1) // none is kept
		h.cx(q, &a)
	default:
		a.number(avpResult, unsupported)
	}
	return a
}

// cx answers a question about a user (TS 29.228 §6.1).
func (h *Server) cx(q *message, a *avps) {
	impi, impu := string(q.find(avpUserName)), string(q.find(avpPublicIdentity))
	number, ours := h.number(impu)
	if !ours {
		a.experimental(userUnknown)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	registered, assigned := h.registered[impu]
	switch q.command {
	case commandUAR:
		if !assigned {
			a.experimental(firstRegistration)
			a.group(avpCapabilities, func(g *avps) { g.number(avpMandatoryCapability, 1) })
			return
		}
		a.experimental(subsequentRegistration)
		a.text(avpServerName, h.SCSCF)
	case commandLIR:
		if !registered {
			a.experimental(notRegistered)
			return
		}
		a.number(avpResult, success)
		a.text(avpServerName, h.SCSCF)
	case commandMAR:
		h.registered[impu] = registered
		nonce := make([]byte, 16)
		_, _ = rand.Read(nonce) // never fails
		a.number(avpResult, success)
		a.text(avpUserName, impi)
		a.text(avpPublicIdentity, impu)
		a.number(avpAuthItems, 1)
		a.group(avpAuthItem, func(g *avps) {
			g.number(avpItemNumber, 1)
			g.text(avpAuthScheme, "Digest-MD5")
			g.bytes(avpAuthenticate, nonce)
			g.text(avpAuthorization, "pw"+number)
		})
	case commandSAR:
		kind := uint32(0)
		if b := q.find(avpAssignment); len(b) == 4 {
			kind = binary.BigEndian.Uint32(b)
		}
		a.number(avpResult, success)
		a.text(avpUserName, strings.TrimPrefix(impu, "sip:"))
		if kind >= 4 && kind <= 10 { // deregistrations
			delete(h.registered, impu)
			return
		}
		h.registered[impu] = true
		a.text(avpUserData, profile(impi, impu))
	}
}

// number gives the digits of a user's name, if the user is ours.
func (h *Server) number(impu string) (string, bool) {
	name, ok := strings.CutSuffix(strings.TrimPrefix(impu, "sip:u"), "@"+h.Realm)
	return name, ok && len(name) == 6
}

// profile is a user's: with one filter criterion, which the S-CSCF has to look
// at for each call, and which no call meets.
func profile(impi, impu string) string {
	return fmt.Sprintf(`<?xml version="1.0" encoding="UTF-8"?>
<IMSSubscription><PrivateID>%s</PrivateID><ServiceProfile>
<PublicIdentity><BarringIndication>0</BarringIndication><Identity>%s</Identity><Extension><IdentityType>0</IdentityType></Extension></PublicIdentity>
<InitialFilterCriteria><Priority>0</Priority><TriggerPoint><ConditionTypeCNF>0</ConditionTypeCNF>
<SPT><ConditionNegated>0</ConditionNegated><Group>0</Group><Method>MESSAGE</Method><Extension></Extension></SPT>
<SPT><ConditionNegated>0</ConditionNegated><Group>0</Group><SessionCase>0</SessionCase><Extension></Extension></SPT></TriggerPoint>
<ApplicationServer><ServerName>sip:127.0.0.14:5060</ServerName><DefaultHandling>0</DefaultHandling></ApplicationServer></InitialFilterCriteria>
</ServiceProfile></IMSSubscription>`, impi, impu)
}
