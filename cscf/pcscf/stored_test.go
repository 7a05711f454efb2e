package pcscf

import (
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/role"
	"bellwether/ha"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[association](t, "security-association.cbor", cbor.Marshal)
}

func TestAStoredBindingOfASIMLoadsWhole(t *testing.T) {
	got, err := unpack("\x04\x01\x00\x00\x00\x00\x00\x00\x00\x07\x07sip:a@x" +
		"\x02n1\x01\x04\xc0\x00\x02\x09\x13\xc4\x04\xc0\x00\x02\x01\x13\xc4\x00" + // the flow
		"\x01\x01c\x01\x01r\x01\x00\x00\x09\x00\x05\x08")
	want := &binding{
		SIM: true, HiddenNAT: true, ID: 7, AOR: "sip:a@x", Flow: stored[0].Flow, Contacts: []string{"c"}, ServiceRoute: []string{"r"},
		Identities: []identity{{URI: "sip:a@x", AOR: "sip:a@x"}}, Expires: time.UnixMicro(9), Phone: 5, Since: time.UnixMicro(8),
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

// idleHost runs no timers.
type idleHost struct{ role.Host }

func (idleHost) After(time.Duration, func()) (stop func()) { return func() {} }

func TestAStoredByeLoads(t *testing.T) {
	const value = "\x01\x00\x00\x00\x00\x00\x00\x00\x07\x01\x7a" +
		"BYE sip:a@x SIP/2.0\r\nv: SIP/2.0/TCP x;branch=z9hG4bK1\r\nf: <sip:b@x>;tag=1\r\nt: <sip:a@x>;tag=2\r\ni: c\r\nCSeq: 2 BYE\r\nl: 0\r\n\r\n"
	c := &CSCF{core: idleHost{}, log: slog.Default()}
	if loaded := c.loadBye(ha.Record{Value: []byte(value)}); !loaded {
		t.Error("the record is refused")
	}
}

func TestAStoredAnswerLoads(t *testing.T) {
	const answer = "SIP/2.0 200 OK\r\nv: SIP/2.0/TCP x;branch=z9hG4bK1\r\nf: <sip:b@x>;tag=1\r\nt: <sip:a@x>;tag=2\r\ni: c\r\nCSeq: 2 INVITE\r\nl: 0\r\n\r\n"
	value := append([]byte("\x01\x00\x00\x00\x00\x00\x00\x00\x07\x02"), byte(len(answer)))
	c := &CSCF{core: idleHost{}, log: slog.Default()}
	c.loadAnswer(ha.Record{Value: append(value, answer...), Expires: time.Now().Add(time.Hour)})
	if a := c.answers.find(7, idOf("c", "2")); a == nil || a.cseq != 2 || a.raw != answer {
		t.Errorf("got %+v", a)
	}
}
