package service

import (
	"iter"
	"slices"
	"strconv"

	"bellwether/cscf/sipmsg"
)

// DiversionHeader is that of RFC 5806.
const DiversionHeader = "Diversion"

// Diversions goes through the well-formed entries of Diversion, the latest first.
func Diversions(m *sipmsg.Message) iter.Seq[sipmsg.NameAddr] {
	return func(yield func(sipmsg.NameAddr) bool) {
		for line := range m.Named(DiversionHeader) {
			for element := range sipmsg.SplitElements(line) {
				if a, err := sipmsg.ParseNameAddr(element); err == nil && !yield(a) {
					return
				}
			}
		}
	}
}

// CountDiversions adds up the counters of some entries.
func CountDiversions(entries ...sipmsg.NameAddr) (sum int) {
	for _, a := range entries {
		value, _ := a.Params.Value("counter")
		n, _ := strconv.ParseUint(value, 10, 8) // too high a number reads as the highest
		sum += max(1, int(n))
	}
	return sum
}

// AddDiversion puts an entry on top of those of a request (RFC 5806 §3.1).
func AddDiversion(m *sipmsg.Message, entry string) {
	entries := slices.AppendSeq([]string{entry}, m.Named(DiversionHeader))
	m.RemoveNamed(DiversionHeader)
	for _, value := range entries {
		m.AddNamed(DiversionHeader, value)
	}
}
