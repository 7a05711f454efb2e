package voicemail

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv"
)

func onHost(t *testing.T, c Change, test func(*host)) {
	inOffice(t, func(o *office) {
		c.NoPIN = true
		o.must(o.mailbox().Apply(o.Context(), c))
		test(newHost(o))
	})
}

func (h *host) leaveFrom(number string) {
	c := h.dial(number)
	c.Speak(440, time.Second)
	c.HangUp()
	time.Sleep(3 * time.Second)
}

func (h *host) holds(callers string) {
	h.Helper()
	h.equal(strings.Join(h.callers(), " "), callers)
}

// storeReleased stores a message as release 0.3.0 does, with some of its retention left.
func (h *host) storeReleased(number string, left time.Duration) {
	audio, err := kv.WriteBlob(h.Context(), &h.store, kv.NewBlobID(), g711.PCMU.Encode(nil, ivrtest.Tone(440, time.Second)), left+time.Hour)
	h.must(err)
	m := Message{Caller: Caller{Number: number}, Received: time.Now().Add(left - 30*day), Audio: audio}
	h.must(h.store.Put(h.Context(), user, record(messagePrefix+number, m, left)))
}

func TestAMailboxThatIsReadByEmailTakesEveryCaller(t *testing.T) {
	onHost(t, Change{Email: []string{"desk@example.org"}}, func(h *host) {
		for i := range 24 {
			h.leaveFrom(strconv.Itoa(i + 1))
		}
		h.holds("5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24")
		h.equal(h.alarms(), "")
	})
}

func TestACallerWhoLeavesNothingDeletesNothing(t *testing.T) {
	onHost(t, Change{MaxMessages: 1}, func(h *host) {
		h.leaveFrom("1")
		h.listenOnce()
		h.leave(0, time.Second)
		h.holds("1")

		c := h.dial("2")
		c.Speak(440, time.Second)
		h.store.Fail(nil, errDisk)
		c.Expect("cannot be saved")
		h.holds("1")
		h.store.Fail(nil, nil)
		c.Rest()
		h.holds("2")
	})
}

func TestALowerLimitDoesNotLetOneCallerEmptyAMailbox(t *testing.T) {
	onHost(t, Change{Email: []string{"desk@example.org"}}, func(h *host) {
		for i := range 5 {
			h.leaveFrom(strconv.Itoa(i + 1))
		}
		h.must(h.mailbox().Apply(h.Context(), Change{MaxMessages: 2}))
		h.leaveFrom("6")
		h.holds("3 4 5 6")
	})
}

func TestAnUnheardMessageStaysUntilADayAfterItIsHeard(t *testing.T) {
	onHost(t, Change{}, func(h *host) {
		h.leaveFrom("1")
		h.outage(400 * day)
		h.equal(h.alarms(), "unheard "+user)
		h.listenOnce()
		h.outage(23 * time.Hour)
		h.equal(h.alarms(), "")
		h.holds("1")
		h.outage(2 * time.Hour)
		h.holds("")
	})
}

func TestTheFirstStartAfterAnUpgradeKeepsAnUnheardMessage(t *testing.T) {
	onHost(t, Change{}, func(h *host) {
		h.storeReleased("1", 5*time.Second)
		h.storeReleased("2", 20*day)
		h.outage(0)
		h.outage(14 * day)
		h.outage(14 * day)
		h.holds("1 2")
		h.equal(h.alarms(), "unheard "+user)
	})
}

func TestMessagesOfAnEarlierReleaseAreMailedToMakeRoom(t *testing.T) {
	onHost(t, Change{MaxMessages: 2, Email: []string{"desk@example.org"}}, func(h *host) {
		h.storeReleased("1", 20*day)
		h.storeReleased("2", 21*day)
		h.outage(0)
		h.leaveFrom("3")
		h.holds("2 3")
		h.equal(strings.Join(h.mails(), " "), "1 2 3")
	})
}

func TestAMailboxThatIsSetAsideEndsOnlyAfterItsAlarm(t *testing.T) {
	onHost(t, Change{}, func(h *host) {
		h.leaveFrom("1")
		b := h.mailbox()
		h.must(b.SetAside(h.Context()))
		exists := func() string {
			aside, err := h.Open(b.asideKey())
			h.must(err)
			return strconv.FormatBool(aside.Exists())
		}
		h.outage(22 * day)
		h.equal(h.alarms(), "")
		h.outage(2 * day)
		h.equal(h.alarms(), "expiring "+b.asideKey())
		h.outage(60 * day)
		time.Sleep(23 * time.Hour)
		h.equal(exists()+" "+h.alarms(), "true expiring "+b.asideKey())
		time.Sleep(2 * time.Hour)
		h.equal(exists()+h.alarms(), "false")
	})
}
