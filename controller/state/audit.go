package state

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"iter"
)

const (
	maxAudit  = 10_000
	maxDetail = 1000
	// MaxEvidence bounds the evidence of a takeover, in bytes.
	MaxEvidence = 400
	maxAcks     = 4096

	byCluster = "cluster" // who did what nobody asked for
)

// AuditEntry is one line of the log of what was done to the cluster. The log
// holds the last 10,000 entries. Each is chained to the one before it by its
// hash, so that an entry that was changed, left out or put in shows.
type AuditEntry struct {
	Seq    uint64  `cbor:"n" json:"seq"`                        // from 1; set by Apply
	At     int64   `cbor:"a" json:"at"`                         // Unix ms
	Who    string  `cbor:"w" json:"who"`                        // a user of the admin socket, a node, or "cluster"
	What   string  `cbor:"o" json:"what"`                       // "takeover", "subscriber put", ...
	Target string  `cbor:"t,omitempty" json:"target,omitempty"` // worker, node, subscriber
	Group  GroupID `cbor:"g,omitempty" json:"group,omitempty"`
	Reason Reason  `cbor:"y,omitempty" json:"reason,omitempty"` // of a takeover
	Detail string  `cbor:"d,omitempty" json:"detail,omitempty"`
	Result string  `cbor:"r,omitempty" json:"result,omitempty"` // "done", "rolled back", "unknown"
	Prev   string  `cbor:"p,omitempty" json:"prev,omitempty"`   // hash of the entry before it, hex; set by Apply
	Hash   string  `cbor:"h,omitempty" json:"hash,omitempty"`   // SHA-256 of all the above, hex; set by Apply
}

// PutAudit appends an entry to the audit log.
type PutAudit struct {
	Entry AuditEntry `cbor:"e"`
}

// AckAlarm acknowledges an alarm; with an empty By it takes that back.
type AckAlarm struct {
	Key string `cbor:"k" json:"key"`
	By  string `cbor:"b,omitempty" json:"by"`
	At  int64  `cbor:"a,omitempty" json:"at"` // Unix ms
}

// Audit goes through the audit log, oldest first.
func (s *State) Audit() iter.Seq[AuditEntry] { return valuesOf(s.audit) }

// AuditAt returns the entry with a sequence number, while the audit log has it.
func (s *State) AuditAt(seq uint64) (AuditEntry, bool) { return valueAt(s.audit, auditKey(seq)) }

// LastAudit returns the newest entry of the audit log, or the zero entry.
func (s *State) LastAudit() AuditEntry {
	_, last := lastEntry(s.audit)
	return last
}

// ByCluster reports whether the cluster has done it by itself.
func (e AuditEntry) ByCluster() bool { return e.Who == byCluster }

// Acks goes through the acknowledged alarms by key.
func (s *State) Acks() iter.Seq[AckAlarm] { return valuesOf(s.acks) }

// Ack returns the acknowledgement of an alarm.
func (s *State) Ack(key string) (AckAlarm, bool) { return valueAt(s.acks, key) }

// VerifyAudit checks the chain of an audit log, which may begin anywhere.
func VerifyAudit(entries iter.Seq[AuditEntry]) error {
	var last AuditEntry
	for e := range entries {
		if e.Hash != e.digest() {
			return fmt.Errorf("verify audit log: entry %d was changed", e.Seq)
		}
		if last.Seq != 0 && (e.Seq != last.Seq+1 || e.Prev != last.Hash) {
			return fmt.Errorf("verify audit log: entry %d does not follow entry %d", e.Seq, last.Seq)
		}
		last = e
	}
	return nil
}

func (e AuditEntry) digest() string {
	e.Hash = ""
	b, err := encMode.Marshal(e)
	if err != nil { // plain fields always encode
		return ""
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// sharing lets equal texts of an entry and its predecessor share their memory. Every process holds the log.
func (e AuditEntry) sharing(last AuditEntry) AuditEntry {
	for _, text := range []*string{&e.Who, &e.What, &e.Target, &e.Detail, &e.Result, &e.Prev} {
		for _, held := range []string{last.Who, last.What, last.Target, last.Detail, last.Result, last.Hash} {
			if *text == held {
				*text = held
			}
		}
	}
	return e
}

// record appends an entry.
func (c *change) record(e AuditEntry) {
	_, last := lastEntry(c.audit.tree)
	e.Seq, e.Prev = last.Seq+1, last.Hash
	e.Hash = e.digest()
	c.audit.put(auditKey(e.Seq), e.sharing(last))
	for c.audit.n > maxAudit {
		first, _ := firstEntry(c.audit.tree)
		c.audit.remove(first)
	}
}

func auditKey(seq uint64) string { return string(binary.BigEndian.AppendUint64(nil, seq)) }

func (c *change) putAudit(p *PutAudit) Result {
	c.record(p.Entry)
	return Result{N: 1}
}

func (c *change) ackAlarm(a *AckAlarm) Result {
	_, there := c.acks.get(a.Key)
	switch {
	case a.By == "" && !there:
		return Result{}
	case a.By == "":
		c.acks.remove(a.Key)
	case !there && c.acks.n >= maxAcks:
		return refused(Limit, "the limit of %d acknowledged alarms is reached", maxAcks)
	default:
		c.acks.put(a.Key, *a)
	}
	return Result{N: 1}
}

func takeoverText(t *Takeover) string {
	text := fmt.Sprintf("from %s to %s, epoch %d", orNobody(t.From), t.To, t.Epoch+1)
	if t.Forced {
		text += ", forced"
	}
	if t.Evidence != "" {
		text += ": " + t.Evidence
	}
	return text
}

func orNobody(worker string) string {
	if worker == "" {
		return "nobody"
	}
	return worker
}

func (p *PutAudit) validate() error {
	e := &p.Entry
	for _, f := range []struct {
		what, text string
		limit      int
		need       bool
	}{
		{"who did it", e.Who, maxName, true}, {"what was done", e.What, maxName, true}, {"target", e.Target, maxUser, false},
		{"reason", string(e.Reason), maxName, false}, {"detail", e.Detail, maxDetail, false}, {"result", e.Result, maxName, false},
	} {
		if f.text == "" && !f.need {
			continue
		}
		if err := checkText(f.what, f.text, f.limit); err != nil {
			return err
		}
	}
	return nil
}

func (a *AckAlarm) validate() error {
	if a.By != "" {
		if err := checkText("operator", a.By, maxName); err != nil {
			return err
		}
	}
	return checkText("alarm", a.Key, maxUser)
}
