package pcrf

import (
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/diameter"
)

// Gx (TS 29.212), which the product's dictionary lacks.
const (
	gx            = 16777238
	creditControl = 272
	tgpp          = diameter.Vendor3GPP << 32

	calledStationID diameter.Attribute = 30
	ccRequestNumber diameter.Attribute = 415
	ccRequestType   diameter.Attribute = 416
	ruleInstall     diameter.Attribute = tgpp | 1001
	ruleRemove      diameter.Attribute = tgpp | 1002
	ruleDefinition  diameter.Attribute = tgpp | 1003
	qosInformation  diameter.Attribute = tgpp | 1016
	qci             diameter.Attribute = tgpp | 1028
	flowInformation diameter.Attribute = tgpp | 1058
)

// Rule is the PCC rule of a phone; zero if it has none.
type Rule struct {
	QCI      uint32
	Flows    []string
	Installs int // with the updates
}

// Gateway is the PCRF's peer on Gx.
type Gateway struct {
	t       *testing.T
	conn    net.Conn
	serial  uint32
	answers chan *diameter.Message

	mu    sync.Mutex
	rules map[string]Rule // by Session-Id
}

func connect(t *testing.T, conn net.Conn, addr netip.Addr) *Gateway {
	g := &Gateway{t: t, conn: conn, answers: make(chan *diameter.Message, 1), rules: map[string]Rule{}}
	t.Cleanup(func() { _ = conn.Close() })
	go g.receive()
	g.request(diameter.CapabilitiesExchange, 0, diameter.HostIPAddress.Address(addr), diameter.VendorID.Uint32(0),
		diameter.ProductName.Text("gateway"), diameter.ApplicationAVP(gx))
	return g
}

func sessionOf(phone netip.Addr) string { return gatewayHost + ";" + phone.String() }

// Attach begins a subscriber's session on the APN ims.
func (g *Gateway) Attach(imsi string, phone netip.Addr) { g.creditControl(imsi, phone, 1, 0) }

// Detach ends it.
func (g *Gateway) Detach(imsi string, phone netip.Addr) { g.creditControl(imsi, phone, 3, 1) }

// Rule returns what the PCRF has installed for a phone.
func (g *Gateway) Rule(phone netip.Addr) Rule {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.rules[sessionOf(phone)]
}

func (g *Gateway) creditControl(imsi string, phone netip.Addr, requestType, number uint32) {
	g.request(creditControl, gx, diameter.SessionID.Text(sessionOf(phone)), diameter.AuthApplicationID.Uint32(gx), diameter.DestinationRealm.Text(realm),
		ccRequestType.Uint32(requestType), ccRequestNumber.Uint32(number), diameter.FramedAddress(phone), calledStationID.Text("ims"),
		diameter.SubscriptionID.Group(diameter.SubscriptionIDType.Uint32(1), diameter.SubscriptionIDData.Text(imsi)))
}

func (g *Gateway) request(command diameter.Command, application uint32, avps ...diameter.AVP) {
	g.serial++
	m := &diameter.Message{
		Flags: diameter.FlagRequest, Command: command, Application: application, HopByHop: g.serial, EndToEnd: g.serial,
		AVPs: append(avps, diameter.OriginHost.Text(gatewayHost), diameter.OriginRealm.Text(realm)),
	}
	if application != 0 {
		m.Flags |= diameter.FlagProxiable
	}
	_, err := g.conn.Write(m.Encode())
	select {
	case answer := <-g.answers:
		if answer == nil || !answer.Result().OK() {
			g.t.Fatalf("the PCRF answers the %s with %v", m.Name(), answer)
		}
	case <-time.After(timeout):
		g.t.Fatalf("the PCRF does not answer the %s: %v", m.Name(), err)
	}
}

func (g *Gateway) receive() {
	defer close(g.answers)
	for {
		var header [5]uint32
		if binary.Read(g.conn, binary.BigEndian, &header) != nil {
			return
		}
		body, _ := io.ReadAll(io.LimitReader(g.conn, int64(header[0]&0xffffff)-20))
		m := &diameter.Message{
			Flags: byte(header[1] >> 24), Command: diameter.Command(header[1] & 0xffffff), Application: header[2], HopByHop: header[3], EndToEnd: header[4],
			AVPs: diameter.AVP{Data: body}.Group(),
		}
		if !m.IsRequest() {
			g.answers <- m
			continue
		}
		_, _ = g.conn.Write(diameter.Identity{Host: gatewayHost, Realm: realm}.Answer(m, diameter.Success).Encode()) // the next read fails too
		g.apply(m)
	}
}

func (g *Gateway) apply(rar *diameter.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	id := rar.Text(diameter.SessionID)
	if rar.Has(ruleRemove) {
		delete(g.rules, id)
	}
	if definition := rar.Group(ruleInstall).Group(ruleDefinition); definition != nil {
		rule := Rule{QCI: definition.Group(qosInformation).Uint32(qci), Installs: g.rules[id].Installs + 1}
		for flow := range definition.All(flowInformation) {
			rule.Flows = append(rule.Flows, flow.Group().Text(diameter.FlowDescription))
		}
		if rule.Flows == nil {
			rule.Flows = g.rules[id].Flows
		}
		g.rules[id] = rule
	}
}
