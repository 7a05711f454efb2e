package callreport

import (
	"strings"
	"time"
	"unicode/utf8"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/trace"
)

// Trace adds the newest messages of all lists to out, in one order, and returns them as they were found.
func Trace(out *api.Trace, limit int, lists [][]trace.Message, partyOf func(worker string) api.Party) []trace.Message {
	found, more := trace.Merge(limit, lists...)
	size := 0
	for i := len(found) - 1; i >= 0; i-- { // the newest that fit into an answer
		if size += len(found[i].Raw); size > rpc.MaxTrace {
			found, more = found[i+1:], true
			break
		}
	}
	out.More = out.More || more
	for i := range found {
		out.Messages = append(out.Messages, message(&found[i], partyOf))
	}
	return found
}

func message(m *trace.Message, partyOf func(worker string) api.Party) api.TraceMessage {
	out := api.TraceMessage{At: m.At.Round(time.Microsecond).UTC(), Node: m.Node, Transport: strings.ToLower(m.Transport.String()), Raw: string(m.Raw)}
	if !utf8.Valid(m.Raw) {
		out.Raw, out.Bytes = strings.ToValidUTF8(out.Raw, string(utf8.RuneError)), m.Raw
	}
	end := func(worker string, outside bool) api.Party {
		switch {
		case outside && m.Remote.IsValid():
			return api.Party{Address: m.Remote.String()}
		case outside, worker == "": // a group that nobody served just then
			return api.Party{}
		}
		party := partyOf(worker)
		if m.Local.IsValid() {
			party.Address = m.Local.String()
		}
		return party
	}
	wire := m.Transport != 0
	out.From, out.To = end(m.From, wire && m.From == ""), end(m.To, wire && m.To == "")
	return out
}
