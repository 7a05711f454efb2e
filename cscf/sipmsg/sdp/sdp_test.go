package sdp

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

// message has a body in which | stands for CRLF.
func message(contentType, body string) *sipmsg.Message {
	m := sipmsg.NewRequest("INVITE", "sip:bob@ims.test")
	m.SetBody(contentType, []byte(strings.ReplaceAll(body, "|", "\r\n")))
	return m
}

const (
	mixed = "multipart/mixed;boundary=b"
	part  = "Content-Type: application/sdp||v=0|"
)

func TestTheSearchOfABody(t *testing.T) {
	for name, tt := range map[string]struct{ contentType, body, want string }{
		"the whole body":                      {"Application/SDP; charset=utf-8", "v=0", "v=0"},
		"a malformed parameter":               {"application/sdp;;x", "v=0", "v=0"},
		"another type":                        {"application/sdp-x", "v=0", ""},
		"after ISUP":                          {mixed, "preamble|--b|Content-Type: application/isup||\x01\x00|--b|" + part + "--b--|", "v=0"},
		"two descriptions":                    {mixed, "--b|" + part + "--b \t|" + part + "--b--", "v=0,v=0"},
		"a nested boundary that begins alike": {mixed, "--b|Content-Type: multipart/alternative;| boundary=b2||--b2|" + part + "--b2--|--b--", "v=0"},
		"bare line feeds":                     {mixed, "--b\ncontent-type:application/sdp\n\nv=0\n--b--\n", "v=0"},
		"no close delimiter":                  {mixed, "--b|" + part, "v=0\r\n"},
		"a boundary without its quotes":       {"multipart/mixed; boundary=a=b", "--a=b|" + part + "--a=b--", "v=0"},
		"a part without headers is text":      {mixed, "--b||" + part + "--b--", ""},
		"the epilogue is no part":             {mixed, "--b--|--b|" + part, ""},
		"an empty part":                       {mixed, "--b|Content-Type: application/sdp||--b--", ""},
		"no boundary":                         {"multipart/mixed", "--|" + part, ""},
	} {
		var found []string
		m := message(tt.contentType, tt.body)
		for p := range All(m) {
			found = append(found, p.Text())
		}
		if got := strings.Join(found, ","); got != tt.want || (Body(m) == nil) != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestParseKeepsEveryLine(t *testing.T) {
	got, err := Parse("v=0\ns= \r\n\r\n m=audio 4000/2 RTP/AVP 0\ra=unknown:x\r\n", 1)
	want := Description{[]string{"v=0", "s= "}, []Section{{[]string{"audio", "4000/2", "RTP/AVP", "0"}, 4000, []string{"a=unknown:x"}}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for text, cause := range map[string]string{
		"": "v=0", "v=0\nm=audio 65536 RTP/AVP": "m-line 1", "v=0\nm=a 1 b\nm=a 1 b": "more than 1",
	} {
		if _, err := Parse(text, 1); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: got %v, want %s", text, err, cause)
		}
	}
}

func TestSource(t *testing.T) {
	source := netip.MustParseAddr("203.0.113.7")
	for body, stated := range map[string]bool{
		"c=IN IP4 203.0.113.7|a=rtcp:4001": false, "c=IN IP4 0.0.0.0": false, "a=c=:IN IP4 10.0.0.7": false,
		"c=IN IP4 10.0.0.7": true, "c=IN IP4 203.0.113.7|m=image 4000 udptl t38|c=IN IP6 fd00::7": true,
		"c=IN IP4 203.0.113.7|a=RTCP:4001 IN IP4 10.0.0.7": true,
	} {
		m := message(ContentType, body)
		m.AddNamed("bellwether-source", "10.0.0.1;sdp=10.0.0.7")
		if SetSource(m, source); (Source(m) == source) != stated || strings.Contains(string(m.Bytes()), "10.0.0.1;") {
			t.Errorf("the source is %v in\n%s", Source(m), m.Bytes())
		}
		if m.SetBody(ContentType, []byte("c=IN IP4 10.9.9.9")); Source(m).IsValid() {
			t.Errorf("%s: the source outlasts a server that anchors the media", body)
		}
	}
}

func FuzzBody(f *testing.F) {
	f.Add(mixed, "--b|Content-Length: 3|"+part+"c=IN IP4 10.0.0.7|m=audio 4000 RTP/AVP 0|--b--")
	f.Add(ContentType, "v=0\nm=a 1 b")
	f.Fuzz(func(t *testing.T, contentType, body string) {
		m := message(contentType, body)
		SetSource(m, netip.IPv6Loopback())
		p, ok := Find(m)
		if !ok {
			return
		}
		first, _ := Parse(p.Text(), 8)
		if again, _ := Parse(string(Join(slices.Collect(Lines(p.Text())))), 8); !reflect.DeepEqual(first, again) {
			t.Errorf("%+v became %+v", first, again)
		}
		if p.Replace(m, []byte("v=0")); string(Body(m)) != "v=0" {
			t.Errorf("after Replace: %q", m.Body())
		}
	})
}
