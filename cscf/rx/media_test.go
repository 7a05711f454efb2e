package rx

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/diameter"
)

const (
	phoneSDP = "v=0\nc=IN IP4 10.0.0.1\nm=audio 4000 RTP/AVP 96\na=rtpmap:96 AMR-WB/16000\n"
	farSDP   = "v=0\nc=IN IP4 10.0.0.2\nm=audio 5000 RTP/AVP 96\n"
	videoSDP = "m=video 6000 RTP/AVP 34\n"
)

// lastAAR returns the AAR after some offers of the phone, each followed by its answer.
func lastAAR(descriptions ...string) *diameter.Message {
	var before, now []component
	for i := 0; i < len(descriptions); i += 2 {
		offered, _ := parseStreams([]byte(descriptions[i]))
		answered, _ := parseStreams([]byte(descriptions[i+1]))
		before, now = now, components(Phone, offered, answered, now)
	}
	return &diameter.Message{AVPs: aar("sip:a@b", netip.MustParseAddr("2001:db8::1"), service{Components: now}, before)}
}

func TestMediaComponents(t *testing.T) {
	v6 := strings.NewReplacer("IP4 10.0.0.", "IP6 2001:db8::").Replace
	for name, tt := range map[string]struct{ sdp, want []string }{
		"RTP and RTCP have a filter in each direction": {[]string{phoneSDP, farSDP + "a=rtcp:5005\n"}, []string{
			"permit out 17 from 10.0.0.2 5000 to 10.0.0.1 4000", "permit in 17 from 10.0.0.1 4000 to 10.0.0.2 5000",
			"permit out 17 from 10.0.0.2 5005 to 10.0.0.1 4001", "Flow-Usage: 1", "Flow-Status: 2", "!Bandwidth",
		}},
		"a party's bandwidth is what it receives": {[]string{phoneSDP + "b=AS:49\nb=RS:1\nb=RR:2000\n", farSDP + "b=AS:38\nb=RS:600\n"},
			[]string{"DL: 49000", "UL: 38000", "RS-Bandwidth: 600", "RR-Bandwidth: 2000"}},
		"a huge bandwidth does not wrap": {[]string{phoneSDP + "b=AS:4294968\n", farSDP}, []string{"UL: 2147483000"}},
		"IPv6":                           {[]string{v6(phoneSDP), v6(farSDP)}, []string{"from 2001:db8::2 5000 to 2001:db8::1 4000", "Framed-IPv6-Prefix: 2001:db8::1"}},
		"two families make no filter":    {[]string{v6(phoneSDP), farSDP}, []string{"!Media-"}},
		"the phone holds":                {[]string{phoneSDP + "a=sendonly\n", farSDP + "a=recvonly\n"}, []string{"Flow-Status: 0"}},
		"a hold by address keeps the filters": {[]string{phoneSDP, farSDP, phoneSDP, strings.Replace(farSDP, "10.0.0.2", "0.0.0.0", 1)},
			[]string{"Flow-Status: 1", "from 10.0.0.2 5000"}},
		"multiplexed RTCP needs no filter": {[]string{phoneSDP + "a=rtcp-mux\n", farSDP + "a=rtcp-mux\n"}, []string{"Flow-Number: 1", "!Flow-Number: 2"}},
		"text is left out": {[]string{phoneSDP + "m=text 2 RTP/AVP 98\n" + videoSDP, farSDP + "m=text 2 RTP/AVP 98\n" + videoSDP},
			[]string{"!Component-Number: 2", "Component-Number: 3", "Media-Type: 1"}},
		"declined video is left out": {[]string{phoneSDP + videoSDP, farSDP + "m=video 0 RTP/AVP 34\n"}, []string{"Media-Type: 0", "!Media-Type: 1"}},
		"ended video is removed":     {[]string{phoneSDP + videoSDP, farSDP + videoSDP, phoneSDP + videoSDP, farSDP + "m=video 0 RTP/AVP 34\n"}, []string{"Flow-Status: 4"}},
		"the PCRF gets codecs and no keys": {[]string{phoneSDP + "a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:key\n", farSDP},
			[]string{"uplink\noffer\nm=audio 4000 RTP/AVP 96\na=rtpmap:96 AMR-WB/16000\n", "downlink\nanswer\n", "!inline"}},
	} {
		m := lastAAR(tt.sdp...)
		for _, want := range tt.want {
			if text, absent := strings.CutPrefix(want, "!"); strings.Contains(m.String()+string(m.Encode()), text) == absent {
				t.Errorf("%s: want %q in\n%v", name, want, m)
			}
		}
	}
}

func FuzzMediaComponents(f *testing.F) {
	f.Add(phoneSDP+"b=RS:1\n"+videoSDP, farSDP+"a=rtcp:9 IN IP4 10.0.0.3\n"+videoSDP)
	f.Fuzz(func(t *testing.T, offer, answer string) {
		encoded := lastAAR(phoneSDP, farSDP, offer, answer).Encode()
		if _, err := diameter.Parse(encoded); err != nil || len(encoded) > 10<<10 {
			t.Errorf("an AAR of %d bytes: %v", len(encoded), err)
		}
	})
}
