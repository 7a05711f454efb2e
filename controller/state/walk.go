package state

import "iter"

// SubscribersFrom goes, in order, through the subscribers whose IMPI is not less
// than a key; backwards through those whose IMPI is less, the greatest first.
func (s *State) SubscribersFrom(key string, back bool) iter.Seq2[string, Subscriber] {
	return subscribers(walk(s.subscribers, key, back))
}

// IdentitiesFrom is SubscribersFrom for public identities; it gives the IMPI of each.
func (s *State) IdentitiesFrom(key string, back bool) iter.Seq2[string, string] {
	return walk(s.identities, key, back)
}

// AssignmentsFrom is SubscribersFrom for the users of a kind; it gives the group of
// each, which may be served by nobody.
func (s *State) AssignmentsFrom(k Kind, key string, back bool) iter.Seq2[string, GroupID] {
	return walk(s.assigned(k), key, back)
}

// RecentAudit goes through the audit log, newest first.
func (s *State) RecentAudit() iter.Seq[AuditEntry] {
	return func(yield func(AuditEntry) bool) {
		for _, e := range entriesBefore(s.audit, "\xff") {
			if !yield(e) {
				return
			}
		}
	}
}

func walk[T any](t tree[T], key string, back bool) iter.Seq2[string, T] {
	if back {
		return entriesBefore(t, key)
	}
	return entriesFrom(t, key)
}
