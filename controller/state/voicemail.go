package state

// Voicemail is the kind of the media server, which has the mailboxes and the attendants.
const Voicemail Kind = "voicemail"

// VoicemailGroup returns the group that has all mailboxes and attendants: the oldest
// of its kind, so that a new worker does not change it.
func (s *State) VoicemailGroup() (oldest Group, ok bool) {
	for g := range s.Groups() {
		if g.Kind == Voicemail && (!ok || g.ID < oldest.ID) {
			oldest, ok = g, true
		}
	}
	return oldest, ok
}

// HasMailboxes reports whether a group has any mailbox or attendant.
func (s *State) HasMailboxes(g GroupID) bool {
	holder, _ := s.VoicemailGroup()
	for range s.AllServices() {
		return holder.ID == g
	}
	return false
}
