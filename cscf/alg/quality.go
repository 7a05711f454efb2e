package alg

import (
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/media/relay/session"
)

// setQuality gives a session's last report to the S-CSCF, in a BYE or in the response to one.
// Pass removes it from those messages in both directions.
func setQuality(m *sipmsg.Message, r session.Report) {
	side := func(q session.Quality) private.Quality {
		return private.Quality{Packets: q.Packets, Lost: q.Lost, Jitter: q.Jitter, MOS: q.MOS, Silent: q.Silent}
	}
	private.SetMedia(m, private.Media{Measured: true, Access: side(r.Access), Core: side(r.Core)})
}

// Quality reads the report in a BYE or its response. It has the packets, loss, jitter, MOS and
// silence of both sides, and is up to a second older than the BYE.
func Quality(m *sipmsg.Message) (r session.Report, ok bool) {
	side := func(q private.Quality) session.Quality {
		return session.Quality{Packets: q.Packets, Lost: q.Lost, Jitter: q.Jitter, MOS: q.MOS, Silent: q.Silent}
	}
	md := private.MediaOf(m)
	return session.Report{Access: side(md.Access), Core: side(md.Core)}, md.Measured
}
