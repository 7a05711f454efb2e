package provisioning

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// networks returns those from which a row may register, or "" if it does not say. Our own column
// comes first, so that an operator can answer what the others leave open.
func (p *person) networks() string {
	if p.has(detailNetworks) {
		return p.checkedNetworks(detailNetworks, p.text(detailNetworks))
	}
	if p.forbids(detailLANOnly) {
		p.fallBack(p.heading(detailLANOnly), "keeps phones in the LAN", privateOnly)
		return api.PrivateNetworks
	}
	permitted, source := p.permitted()
	denied := p.prefixes(detailDeny)
	if len(permitted) == 0 && len(denied) > 0 || slices.ContainsFunc(denied, func(d netip.Prefix) bool { return cutsInto(d, permitted) }) {
		p.refuse(p.heading(detailDeny), "forbids addresses, and only a list of allowed ones can be stored (write it in a column networks)")
	}
	if len(permitted) == 0 || slices.ContainsFunc(permitted, isEverywhere) {
		return ""
	}
	entries := make([]string, len(permitted))
	for i, prefix := range permitted {
		entries[i] = prefix.String()
	}
	return p.checkedNetworks(source, strings.Join(entries, ","))
}

// permitted returns the addresses of the first column that names some but not all, or else of permit.
func (p *person) permitted() ([]netip.Prefix, detail) {
	for _, d := range []detail{detailHost, detailPermit, detailMatch} {
		if all := p.prefixes(d); len(all) > 0 && !slices.ContainsFunc(all, isEverywhere) {
			return all, d
		}
	}
	return p.prefixes(detailPermit), detailPermit
}

func isEverywhere(prefix netip.Prefix) bool { return prefix.Bits() == 0 }

// cutsInto reports whether a denied network takes addresses from the permitted ones. To deny all
// addresses is how a list of permitted ones begins.
func cutsInto(denied netip.Prefix, permitted []netip.Prefix) bool {
	return !isEverywhere(denied) && slices.ContainsFunc(permitted, denied.Overlaps)
}

const noNetworks = "is no list of addresses and networks such as 192.0.2.0/24"

func (p *person) checkedNetworks(d detail, text string) string {
	if _, err := api.ParseNetworks(text); err != nil {
		p.refuse(p.heading(d), noNetworks)
	}
	return text
}

// prefixes reads a list of Asterisk or FreeSWITCH.
func (p *person) prefixes(d detail) (all []netip.Prefix) {
	text := p.text(d)
	if d == detailHost && strings.EqualFold(text, "dynamic") {
		return nil
	}
	for entry := range strings.FieldsFuncSeq(text, func(c rune) bool { return strings.ContainsRune("&,; \t\r\n", c) }) {
		prefix, ok := parseMasked(entry)
		if !ok {
			p.refuse(p.heading(d), noNetworks)
			return nil
		}
		all = append(all, prefix)
	}
	return all
}

// parseMasked reads an address, which may be followed by a length or a netmask. As in Asterisk, host bits are ignored.
func parseMasked(text string) (netip.Prefix, bool) {
	address, mask, masked := strings.Cut(text, "/")
	a, err := netip.ParseAddr(address)
	if err != nil {
		return netip.Prefix{}, false
	}
	if !masked {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	if netmask, err := netip.ParseAddr(mask); err == nil {
		ones, bits := net.IPMask(netmask.AsSlice()).Size()
		return netip.PrefixFrom(a, ones).Masked(), bits == a.BitLen()
	}
	prefix, err := netip.ParsePrefix(text)
	return prefix.Masked(), err == nil
}
