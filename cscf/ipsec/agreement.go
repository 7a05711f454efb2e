package ipsec

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// ModeSetting is the cluster setting that switches IPsec on. A SIM then needs it.
const ModeSetting = "ipsec.mode"

// The values of ModeSetting.
const (
	Off        = "off"
	On         = "on"
	PreferNull = "null" // no encryption where the handset allows that, so that captures can be read
)

// Enabled reports whether a value of ModeSetting switches IPsec on.
func Enabled(mode string) bool { return mode == On || mode == PreferNull }

const (
	mechanism     = "ipsec-3gpp"
	maxMechanisms = 64
)

// Mechanisms is the Security-Server of a refusal, which has no set to offer.
const Mechanisms = mechanism + ";q=0.2;alg=" + string(SHA1) + ", " + mechanism + ";q=0.1;alg=" + string(MD5)

// ErrNoMechanism means that a Security-Client offers nothing that is supported.
var ErrNoMechanism = errors.New("no ipsec-3gpp in ESP transport mode with hmac-sha-1-96 or hmac-md5-96, and aes-cbc, des-ede3-cbc or null")

// Offer is the chosen entry of a Security-Client.
type Offer struct {
	UE   Endpoint
	Alg  Integrity
	Ealg Encryption
}

// Choose returns the best entry of a Security-Client for a mode (TS 33.203 §7.2).
func Choose(client iter.Seq[string], mode string) (Offer, error) {
	ciphers, macs := []Encryption{AES, TripleDES, Null}, []Integrity{SHA1, MD5}
	if mode == PreferNull {
		ciphers = []Encryption{Null, AES, TripleDES}
	}
	var best Offer
	bestRank, count := -1, 0
	for entry := range client {
		if count++; count > maxMechanisms {
			return Offer{}, fmt.Errorf("more than %d entries", maxMechanisms)
		}
		name, params := split(entry)
		cipher := slices.Index(ciphers, Encryption(value(params, "ealg")))
		mac := slices.Index(macs, Integrity(value(params, "alg")))
		if name != mechanism || value(params, "prot") != "esp" || value(params, "mod") != "trans" || cipher < 0 || mac < 0 {
			continue
		}
		ue, err := endpoint(params)
		if err != nil {
			return Offer{}, err
		}
		if rank := cipher*len(macs) + mac; bestRank < 0 || rank < bestRank {
			best, bestRank = Offer{UE: ue, Alg: macs[mac], Ealg: ciphers[cipher]}, rank
		}
	}
	if bestRank < 0 {
		return Offer{}, ErrNoMechanism
	}
	return best, nil
}

// defaults are the values of absent parameters (TS 33.203 annex H).
var defaults = map[string]string{"prot": "esp", "mod": "trans", "ealg": string(Null)}

func split(entry string) (name string, params sipmsg.Params) {
	entry = strings.ToLower(entry)
	name, _, _ = strings.Cut(entry, ";")
	return strings.TrimSpace(name), sipmsg.Params(entry[len(name):])
}

func value(params sipmsg.Params, name string) string {
	if v, ok := params.Value(name); ok {
		return v
	}
	return defaults[name]
}

func endpoint(params sipmsg.Params) (e Endpoint, err error) {
	number := func(name string, low uint64, bits int) uint64 {
		n, bad := strconv.ParseUint(value(params, name), 10, bits)
		if (bad != nil || n < low) && err == nil {
			err = fmt.Errorf("%s=%.20q, which is not a number from %d to %d", name, value(params, name), low, uint64(1)<<bits-1)
		}
		return n
	}
	e.SPIC, e.SPIS = uint32(number("spi-c", sipmsg.MinSPI, 32)), uint32(number("spi-s", sipmsg.MinSPI, 32))
	e.PortC, e.PortS = uint16(number("port-c", 1, 16)), uint16(number("port-s", 1, 16))
	return e, err
}

// SecurityServer returns the header value that offers the set to its handset.
func (s Set) SecurityServer() string {
	p := s.PCSCF
	return fmt.Sprintf("%s;q=0.1;prot=esp;mod=trans;spi-c=%d;spi-s=%d;port-c=%d;port-s=%d;alg=%s;ealg=%s",
		mechanism, p.SPIC, p.SPIS, p.PortC, p.PortS, s.Alg, s.Ealg)
}

// Verifies reports whether a Security-Verify repeats the set's Security-Server.
func (s Set) Verifies(verify iter.Seq[string]) bool {
	return Hash(verify) == Hash(slices.Values([]string{s.SecurityServer()}))
}

// NextClientPort returns a client port that differs from the one in a Security-Verify, which
// names the set that a handset has now (TS 33.203 §7.4).
func NextClientPort(verify iter.Seq[string]) uint16 {
	for entry := range verify {
		_, params := split(entry)
		if e, err := endpoint(params); err == nil {
			return FirstClientPort + (e.PortC+1-FirstClientPort)%ClientPorts
		}
	}
	return FirstClientPort
}

// Hash is equal for two lists with the same mechanisms in the same order, and the same
// parameters in any order and spelling (RFC 3329 §2.3.1).
func Hash(list iter.Seq[string]) [sha256.Size]byte {
	var text []byte
	for entry := range list {
		name, params := split(entry)
		var pairs []string
		for key, v := range params.All() {
			if n, err := strconv.ParseFloat(v, 64); err == nil { // q=0.100, spi-c=0000004096
				v = strconv.FormatFloat(n, 'g', -1, 64)
			}
			if standard, ok := defaults[key]; !ok || v != standard {
				pairs = append(pairs, key+"="+v)
			}
		}
		slices.Sort(pairs)
		text = fmt.Appendf(text, "%q%q", name, pairs)
	}
	return sha256.Sum256(text)
}
