package alg

import (
	"fmt"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/session"
)

// QualityHeader carries a session's last report to the S-CSCF, in a BYE or in the
// response to one. Pass removes it from those messages in both directions.
const QualityHeader = "Bellwether-Media"

// qualityFormat is one side in QualityHeader, with the jitter in microseconds.
const qualityFormat = "packets=%d;lost=%d;jitter=%d;mos=%g;silent=%t"

func formatQuality(r session.Report) string {
	side := func(q session.Quality) string {
		return fmt.Sprintf(qualityFormat, q.Packets, q.Lost, q.Jitter.Microseconds(), float64(int(q.MOS*100+0.5))/100, q.Silent)
	}
	return "access;" + side(r.Access) + ", core;" + side(r.Core)
}

// Quality reads the QualityHeader of a BYE or its response. The report has the packets,
// loss, jitter, MOS and silence of both sides, and is up to a second older than the BYE.
func Quality(m *sipmsg.Message) (r session.Report, ok bool) {
	side := func(text, name string, q *session.Quality) bool {
		_, err := fmt.Sscanf(text, name+";"+qualityFormat, &q.Packets, &q.Lost, &q.Jitter, &q.MOS, &q.Silent)
		q.Jitter *= time.Microsecond
		return err == nil && q.MOS >= 0 && q.MOS <= 5
	}
	for value := range m.Named(QualityHeader) {
		near, far, _ := strings.Cut(value, ", ")
		ok = side(near, "access", &r.Access) && side(far, "core", &r.Core)
	}
	return r, ok
}
