package hostaddr

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"golang.org/x/sys/unix"
)

// DropRefusals has nftables drop the resets by which the kernel refuses connections to some ports
// of an address. They have the sequence number 0 (RFC 9293 §3.10.7.1), so other resets pass.
//
// The rules must outlast a killed process, and are never removed: without the address they match nothing.
func (Kernel) DropRefusals(a netip.Addr, ports []uint16) error {
	table := &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "bellwether"}
	if a.Is6() {
		table.Family = nftables.TableFamilyIPv6
	}
	chain := &nftables.Chain{
		Table: table, Name: "service_" + strings.ReplaceAll(a.String(), ":", "_"),
		Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookOutput, Priority: nftables.ChainPriorityRaw,
	}
	var c nftables.Conn
	have, err := c.GetRules(table, chain)
	if err == nil && slices.EqualFunc(have, ports, func(r *nftables.Rule, port uint16) bool { return bytes.Equal(r.UserData, ruleComment(port)) }) {
		return nil
	}
	c.AddTable(table)
	c.FlushChain(c.AddChain(chain))
	for _, port := range ports {
		c.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: dropRefusal(a, port), UserData: ruleComment(port)})
	}
	if err := c.Flush(); err != nil {
		cause, _, _ := strings.Cut(err.Error(), "\n") // each rule has the same
		return fmt.Errorf("add the nftables rules of %s, which needs CAP_NET_ADMIN and nf_tables: %s", a, cause)
	}
	return nil
}

func ruleComment(port uint16) []byte {
	return userdata.AppendString(nil, userdata.TypeComment, fmt.Sprintf("refuse no connection to port %d during a failover", port))
}

func dropRefusal(a netip.Addr, port uint16) []expr.Any {
	equal := func(base expr.PayloadBase, offset uint32, value ...byte) []expr.Any {
		return []expr.Any{
			&expr.Payload{DestRegister: 1, Base: base, Offset: offset, Len: uint32(len(value))},
			&expr.Cmp{Register: 1, Data: value},
		}
	}
	offsetSource := uint32(12)
	if a.Is6() {
		offsetSource = 8
	}
	return slices.Concat(
		[]expr.Any{&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{unix.IPPROTO_TCP}}},
		equal(expr.PayloadBaseTransportHeader, offsetFlags, flagRST|flagACK),
		equal(expr.PayloadBaseTransportHeader, offsetSequence, 0, 0, 0, 0),
		equal(expr.PayloadBaseTransportHeader, 0, binary.BigEndian.AppendUint16(nil, port)...),
		equal(expr.PayloadBaseNetworkHeader, offsetSource, a.AsSlice()...),
		[]expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}},
	)
}
