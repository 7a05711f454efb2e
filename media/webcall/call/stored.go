package call

// The records of release 07e0b42 have no Answerer, and only ByVoicemail tells a mailbox from a person.

func (r *record) readAnswerer() {
	switch {
	case r.Answer.IsZero() || r.Answerer != "":
	case r.ByVoicemail:
		r.Answerer = Mailbox
	case r.TextOnly && !r.Replied:
		r.Answerer, r.Served = Queue, r.Answer // the webhook has had the answer
	default:
		r.Answerer, r.Served = Person, r.Answer
	}
}
