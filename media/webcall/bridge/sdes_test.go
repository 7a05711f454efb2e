package bridge

import (
	"bytes"
	"errors"
	"testing"

	"bellwether/media/offer"
	"bellwether/media/stream/secure"
)

func TestSRTPIsTheSecondOfferAndSurvivesAFailover(t *testing.T) {
	c, p, theirs := newCall(t), newPhone(t), offer.NewCrypto()
	c.setPage(Page{Audio: true})
	first := c.offer().Marshal()
	answer := bytes.ReplaceAll(p.sdp("0|a=crypto:"+theirs.String()), []byte("AVP"), []byte("SAVP"))
	equal(t, "SRTP that was not offered is refused", errors.Is(c.SetAnswer(answer, Source{}), ErrNotAcceptable), true)
	ours := parse(t, c.OtherProfile(first)).Media[0].Crypto
	must(t, c.SetAnswer(answer, Source{}))
	c.Talk()

	next, err := Restore(c.config, c.State())
	must(t, err)
	c.Close()
	c.Bridge = next
	c.setPage(Page{Audio: true})
	again := c.offer().Media[0]
	equal(t, "the successor's offer", again.Proto+again.Crypto.String(), "RTP/SAVP"+ours.String())
	equal(t, "a plain answer is refused", errors.Is(c.SetAnswer(p.sdp("0"), Source{}), ErrNotAcceptable), true)

	var phone secure.Session
	phone.SetKeys(theirs, ours)
	must(t, c.WriteFrame(0, 0, []byte("audio")))
	equal(t, "the phone decrypts the audio", bytes.HasSuffix(phone.Decrypt(p.rtp[audio].Receive()), []byte("audio")), true)
}
