package offer

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/pion/sdp/v3"
)

var fingerprint = "sha-256 " + strings.Repeat("AB:", 31) + "AB"

func lines(s string) string { return strings.ReplaceAll(s, "|", "\r\n") + "\r\n" }

// The samples imitate the named programs; want has one summary for each m-line.
var samples = []struct {
	name, sdp string
	want      []string
}{
	{"Chromium has its transport in each m-line", lines("v=0|o=- 77 2 IN IP4 127.0.0.1|s=-|t=0 0|a=group:BUNDLE 0 1|" +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111 63 9 0|c=IN IP4 0.0.0.0|a=rtcp:9 IN IP4 0.0.0.0|a=ice-ufrag:a+/b|a=ice-pwd:secret|" +
		"a=fingerprint:" + fingerprint + "|a=setup:actpass|a=mid:0|a=sendrecv|a=rtcp-mux|a=rtpmap:111 opus/48000/2|" +
		"a=fmtp:111 minptime=10;useinbandfec=1|a=rtpmap:63 red/48000/2|a=fmtp:63 111/111|" +
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel|c=IN IP4 0.0.0.0|a=ice-ufrag:a+/b|a=mid:1"),
		[]string{
			"audio 0.0.0.0:9 rtcp 0.0.0.0:9 sendrecv mux dtls 111=opus/48000(minptime=10;useinbandfec=1) 9=G722/8000 0=PCMU/8000",
			"application 0.0.0.0:9 rtcp 0.0.0.0:10 sendrecv",
		}},
	{"Firefox has a session fingerprint and fmtp before rtpmap", lines("v=0|o=mozilla...X 5 0 IN IP4 0.0.0.0|s=-|t=0 0|" +
		"a=fingerprint:" + fingerprint + "|m=video 0 UDP/TLS/RTP/SAVPF 120|c=IN IP4 0.0.0.0|a=bundle-only|a=recvonly|" +
		"a=fmtp:120 max-fs=12288;max-fr=60|a=ice-ufrag:abcd|a=rtcp-fb:120 nack pli|a=rtcp-mux|a=rtpmap:120 VP8/90000"),
		[]string{"video 0.0.0.0:0 rtcp 0.0.0.0:1 recvonly mux dtls pli 120=VP8/90000(max-fs=12288;max-fr=60)"}},
	{"baresip has a=rtcp and a wildcard for feedback", lines("v=0|o=- 1 2 IN IP4 192.0.2.1|s=-|c=IN IP4 192.0.2.1|t=0 0|" +
		"m=video 4000 RTP/AVP 96|a=rtpmap:96 h264/90000|a=rtcp:4711|a=rtcp-fb:* nack pli|" +
		"a=fmtp:96 packetization-mode=0; profile-level-id=42e01f; sprop-parameter-sets=Z0/A=,aM4="),
		[]string{"video 192.0.2.1:4000 rtcp 192.0.2.1:4711 sendrecv pli 96=H264/90000(packetization-mode=0;profile-level-id=42e01f)"}},
	{"linphone leaves out rtpmap for static types", lines("v=0|o=a 1 2 IN IP6 2001:db8::1|s=Talk|c=IN IP6 2001:db8::1|t=0 0|" +
		"m=audio 7078 RTP/AVP 8 18 99 101|a=rtpmap:101 TELEPHONE-EVENT/8000|a=rtcp:7079 IN IP6 2001:db8::2"),
		[]string{"audio 2001:db8::1:7078 rtcp [2001:db8::2]:7079 sendrecv 8=PCMA/8000 101=telephone-event/8000"}},
	{"Asterisk holds and rejects", lines("v=0|o=- 1 3 IN IP4 192.0.2.1|s=Asterisk|c=IN IP4 192.0.2.1|t=0 0|a=sendonly|" +
		"m=audio 4000 RTP/AVP 0 101|a=rtpmap:101 telephone-event/8000|a=fmtp:101 0-16|m=image 0 udptl t38|a=inactive"),
		[]string{
			"audio 192.0.2.1:4000 rtcp 192.0.2.1:4001 sendonly 0=PCMU/8000 101=telephone-event/8000(0-16)",
			"image 192.0.2.1:0 rtcp 192.0.2.1:1 inactive",
		}},
	{"an old phone has line feeds, no s= or t=, and holds with 0.0.0.0", "v=0\nm=audio 4000/2 RTP/AVP 0 0\nc=IN IP4 0.0.0.0",
		[]string{"audio 0.0.0.0:4000 rtcp 0.0.0.0:4001 sendonly 0=PCMU/8000"}},
	{"parameters that are not tokens and types that look like RTCP are dropped", lines("v=0|c=IN IP4 192.0.2.1|" +
		"m=audio 4000 RTP/AVP 96 72|a=rtpmap:96 opus/48000/2|a=fmtp:96 a=1\va=x;b=<c>;stereo=1\ra=x|a=rtpmap:72 PCMU/8000"),
		[]string{"audio 192.0.2.1:4000 rtcp 192.0.2.1:4001 sendrecv 96=opus/48000(stereo=1)"}},
}

func summary(m Media) string {
	s := fmt.Sprintf("%s %s:%d rtcp %s %s", m.Kind, m.Addr, m.Port, m.RTCP(), m.Direction)
	for i, present := range []bool{m.RTCPMux, m.Fingerprint == fingerprint, m.PLI} {
		if present {
			s += []string{" mux", " dtls", " pli"}[i]
		}
	}
	for _, c := range m.Codecs {
		s += strings.TrimSuffix(fmt.Sprintf(" %d=%s/%d(%s)", c.PT, c.Name, c.Rate, c.Fmtp), "()")
	}
	return s
}

func TestParse(t *testing.T) {
	for _, sample := range samples {
		t.Run(sample.name, func(t *testing.T) {
			s, err := Parse([]byte(sample.sdp))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, m := range s.Media {
				got = append(got, summary(m))
			}
			if !slices.Equal(got, sample.want) {
				t.Errorf("got  %q\nwant %q", got, sample.want)
			}
			s.Media = s.Media[:1] // the strict parser knows no T.38
			if err := new(sdp.SessionDescription).Unmarshal(s.Marshal()); err != nil {
				t.Errorf("a strict parser refuses\n%s: %v", s.Marshal(), err)
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	for name, text := range map[string]string{
		"nothing":            "",
		"what is not SDP":    "<html>",
		"more than 16 KiB":   "v=0\n" + strings.Repeat("a=x\n", MaxSize/4),
		"nine m-lines":       "v=0\n" + strings.Repeat("m=audio 0 RTP/AVP 0\n", 9),
		"a port above 65535": "v=0\nm=audio 65536 RTP/AVP 0",
		"a kind with a NUL":  "v=0\nm=au\x00dio 1 RTP/AVP 0",
		"a truncated m-line": "v=0\nm=audio 1",
	} {
		if _, err := Parse([]byte(text)); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func h264(pt uint8, mode int, profile string) Codec {
	return Codec{pt, H264, 90000, fmt.Sprintf("packetization-mode=%d;profile-level-id=%s", mode, profile)}
}

func TestH264Matches(t *testing.T) {
	for _, c := range []struct {
		name string
		a, b Codec
		want bool
	}{
		{"the level does not matter", h264(96, 1, "42e01f"), h264(97, 1, "42E00D"), true},
		{"Baseline is Constrained Baseline", h264(96, 1, "42e01f"), h264(97, 1, "42801f"), true},
		{"no fmtp is Baseline in mode 0", h264(96, 0, "42e01f"), Codec{97, H264, 90000, ""}, true},
		{"the mode matters", h264(96, 1, "42e01f"), h264(96, 0, "42e01f"), false},
		{"the profile matters", h264(96, 1, "42e01f"), h264(96, 1, "640c1f"), false},
	} {
		if got := c.a.Matches(c.b); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
	if got, want := h264(96, 1, "42e01f").Limit(h264(97, 1, "42800d")), h264(96, 1, "42e00d"); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSelectPutsBaselineBeforeTheHighProfileThatSafariPrefers(t *testing.T) {
	vp8 := Codec{106, VP8, 90000, ""}
	list := []Codec{
		vp8, h264(96, 1, "640c1f"), h264(98, 1, "42e01f"), h264(99, 1, "42001f"),
		h264(100, 0, "640c1f"), h264(102, 0, "42e01f"), {104, "H265", 90000, ""},
	}
	want := []Codec{list[2], list[5], list[1], vp8}
	if got := Select(list, Video, Codecs()); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// FuzzParse checks that what Parse keeps is printable and survives Marshal.
func FuzzParse(f *testing.F) {
	for _, sample := range samples {
		f.Add([]byte(sample.sdp))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := Parse(data)
		if err != nil {
			return
		}
		out := s.Marshal()
		if strings.ContainsFunc(strings.ReplaceAll(string(out), "\r\n", ""), func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Fatalf("unprintable output %q", out)
		}
		if len(out) > MaxSize {
			return
		}
		again, err := Parse(out)
		if err != nil || len(again.Media) != len(s.Media) {
			t.Fatalf("got %v, %v from %q", again, err, out)
		}
		for i, m := range s.Media {
			if m.Port != 0 && len(m.Codecs) > 0 && !reflect.DeepEqual(again.Media[i].Codecs, m.Codecs) {
				t.Fatalf("got %v, want %v", again.Media[i].Codecs, m.Codecs)
			}
		}
	})
}
