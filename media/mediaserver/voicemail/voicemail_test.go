package voicemail

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
)

const user = "sip:1001@example.org"

var errDisk = errors.New("no space left on device")

// office is a service with the mailbox of user, whose PIN is 4711.
type office struct {
	*testing.T
	*Service
	store kvtest.Store
	log   bytes.Buffer
}

func inOffice(t *testing.T, test func(*office)) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{T: t}
		o.Service = &Service{
			Store: &o.store, Domain: "example.org",
			Log: slog.New(slog.NewTextHandler(&o.log, &slog.HandlerOptions{Level: slog.LevelWarn})),
		}
		o.must(o.mailbox().Apply(t.Context(), Change{PIN: "4711"}))
		test(o)
	})
}

func (o *office) must(err error) {
	if o.Helper(); err != nil {
		o.Fatal(err)
	}
}

func (o *office) equal(got, want string) {
	if o.Helper(); got != want {
		o.Errorf("got  %q\nwant %q", got, want)
	}
}

func (o *office) logged(want string) {
	if o.Helper(); strings.Count(o.log.String(), "\n") != 1 || !strings.Contains(o.log.String(), want) {
		o.Errorf("logged %q, want one line with %q", &o.log, want)
	}
}

func (o *office) mailbox() *Mailbox {
	b, err := o.Open(user)
	o.must(err)
	return b
}

// messages describes the stored audio.
func (o *office) messages() string {
	var all []string
	for _, m := range o.mailbox().Messages {
		audio, err := o.read(m.Audio)
		o.must(err)
		all = append(all, ivrtest.Describe(g711.PCMU.Decode(nil, audio)))
	}
	return strings.Join(all, " ")
}

func (o *office) call(busy bool) *ivrtest.Caller {
	b := o.mailbox()
	return ivrtest.Dial(o.T, func(c ivr.Call) { o.Deposit(c, b, Caller{From: "sip:20@example.org", Number: "20"}, busy) })
}

func (o *office) leave(hz float64, d time.Duration) {
	c := o.call(false)
	c.Speak(hz, d)
	c.HangUp()
}

func (o *office) retrieve(own, keys string) *ivrtest.Caller {
	c := ivrtest.Dial(o.T, func(c ivr.Call) { o.Retrieve(c, own) })
	c.Press(keys)
	return c
}

func TestARecordingEnds(t *testing.T) {
	const saved = "Your message has been saved. Goodbye."
	for name, tt := range map[string]struct {
		speak       time.Duration
		end         func(*ivrtest.Caller)
		heard, kept string
	}{
		"at a hang-up":            {15 * time.Second, (*ivrtest.Caller).HangUp, "", "[440 Hz, 15.0 s]"},
		"at the pound key":        {7 * time.Second, func(c *ivrtest.Caller) { c.Press("#") }, saved, "[440 Hz, 7.0 s]"},
		"at silence":              {time.Second, func(*ivrtest.Caller) {}, saved, "[440 Hz, 1.0 s]"},
		"at the limit":            {130 * time.Second, func(*ivrtest.Caller) {}, saved, "[440 Hz, 120.0 s]"},
		"as nothing with a click": {200 * time.Millisecond, func(*ivrtest.Caller) {}, "Nothing was recorded. Goodbye.", ""},
	} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(o *office) {
				c := o.call(true)
				o.equal(c.Expect("Please leave a message"), "The person you have called is on the phone.")
				c.Speak(440, tt.speak)
				tt.end(c)
				o.equal(c.Rest(), tt.heard)
				o.equal(o.messages(), tt.kept)
				if got, want := o.Recorded() == 1, tt.kept != ""; got != want {
					o.Errorf("%d recordings were reported", o.Recorded())
				}
			})
		})
	}
}

func TestSilenceIsNotStored(t *testing.T) {
	inOffice(t, func(o *office) {
		o.leave(0, 7500*time.Millisecond)
		time.Sleep(time.Minute)
		o.equal(strings.Join(o.store.AllKeys(), " "), user)
	})
}

func TestSimultaneousCallersBothLeaveTheirMessage(t *testing.T) {
	inOffice(t, func(o *office) {
		first := o.call(false)
		first.Speak(440, time.Second)
		second := o.call(false)
		second.Press("#")
		second.Speak(600, time.Second)
		second.HangUp()
		first.Rest()
		o.equal(o.messages(), "[600 Hz, 1.0 s] [440 Hz, 1.0 s]")
	})
}

func TestAFullMailboxTellsTheCaller(t *testing.T) {
	inOffice(t, func(o *office) {
		o.must(o.mailbox().Apply(o.Context(), Change{MaxMessages: 1}))
		o.leave(440, time.Second)
		o.equal(o.call(false).Rest(), "The person you have called is not available. Sorry, the mailbox is full. Goodbye.")
		o.logged("the mailbox is full")
		o.equal(o.messages(), "[440 Hz, 1.0 s]")
	})
}

func TestAFailingStore(t *testing.T) {
	const sorry = "Sorry, your message cannot be saved."
	t.Run("is announced in place of the beep", func(t *testing.T) {
		inOffice(t, func(o *office) {
			o.store.Fail(nil, errDisk)
			c := o.call(false)
			if before := c.Expect(sorry); strings.Contains(before, "beep") {
				o.Errorf("heard %q", before)
			}
			o.logged(errDisk.Error())
		})
	})
	t.Run("is not announced if a full disk gets room during the greeting", func(t *testing.T) {
		inOffice(t, func(o *office) {
			o.store.Fail(nil, kv.ErrDiskFull)
			time.AfterFunc(time.Second, func() { o.store.Fail(nil, nil) })
			o.leave(440, time.Second)
			o.equal(o.messages(), "[440 Hz, 1.0 s]")
		})
	})
	t.Run("tells the caller, and takes the message when it has recovered", func(t *testing.T) {
		inOffice(t, func(o *office) {
			c := o.call(false)
			time.AfterFunc(15*time.Second, func() { o.store.Fail(nil, errDisk) })
			c.Speak(440, 30*time.Second)
			c.Expect(sorry)
			time.Sleep(time.Hour)
			o.store.Fail(nil, nil)
			o.equal(c.Rest(), "Please try again later. Goodbye.")
			o.logged(errDisk.Error())
			o.equal(o.messages(), "[440 Hz, 30.0 s]")
		})
	})
	t.Run("loses nothing if it recovers within seconds", func(t *testing.T) {
		inOffice(t, func(o *office) {
			c := o.call(false)
			c.Speak(440, 10*time.Second)
			o.store.Fail(nil, errDisk)
			time.AfterFunc(3*time.Second, func() { o.store.Fail(nil, nil) })
			c.HangUp()
			o.equal(o.messages(), "[440 Hz, 10.0 s]")
		})
	})
}

func TestMessagesExpireWithAllTheirRecords(t *testing.T) {
	inOffice(t, func(o *office) {
		o.leave(440, 8*time.Second)
		time.Sleep(29 * 24 * time.Hour)
		c := o.retrieve(user, "4711#")
		c.Expect("press 1.")
		c.Press("1")
		c.Expect("twenty nine days ago. [440 Hz, 8.0 s]")
		c.HangUp()
		newHost(o).outage(26 * time.Hour)
		o.equal(strings.Join(o.store.AllKeys(), " "), user)
		var names []string
		for _, r := range o.mailbox().records {
			names = append(names, r.Name)
		}
		o.equal(strings.Join(slices.Sorted(slices.Values(names)), " "), pinName+" "+settingsName)
	})
}

func TestTheOwnerListensAndDeletes(t *testing.T) {
	inOffice(t, func(o *office) {
		for _, hz := range []float64{440, 600, 800} {
			o.leave(hz, time.Second)
		}
		c := o.retrieve(user, "4711#")
		c.Expect("You have three new messages.")
		for _, step := range [][2]string{
			{"1", "Message one from two zero [440 Hz, 1.0 s] Press 5"},
			{"5", "[440 Hz, 1.0 s]"},
			{"6", "Message two from two zero [600 Hz, 1.0 s] Press 5"},
			{"9", "not a valid choice"},
			{"4", "[440 Hz, 1.0 s]"},
			{"7", "Message deleted. Message one from two zero [600 Hz, 1.0 s]"},
			{"*", "You have one new message. You have one old message."},
			{"1", "[800 Hz, 1.0 s]"},
			{"66", "No more messages. You have two old messages."},
			{"#", "Goodbye."},
		} {
			c.Press(step[0])
			c.Expect(step[1])
		}
		o.equal(c.Rest(), "")
		o.equal(o.messages(), "[600 Hz, 1.0 s] [800 Hz, 1.0 s]")
		time.Sleep(time.Minute)
		if keys := o.store.AllKeys(); len(keys) != 3 {
			o.Errorf("keys %v, want the user's and two of audio", keys)
		}
	})
}

func TestAMessageWithoutItsAudioStaysNew(t *testing.T) {
	inOffice(t, func(o *office) {
		o.leave(440, time.Second)
		o.must(o.store.DeleteBlob(o.Context(), o.mailbox().Messages[0].Audio))
		c := o.retrieve(user, "4711#1")
		c.Expect("cannot be played now.")
		c.Press("*")
		c.Expect("You have one new message.")
		o.logged(kv.ErrIncomplete.Error())
	})
}

func TestLogin(t *testing.T) {
	const in = "You have no messages."
	for name, tt := range map[string]struct {
		own, keys string
		noPIN, in bool
	}{
		"by PIN from the own phone":              {own: user, keys: "4711#", in: true},
		"by a PIN without the pound key":         {own: user, keys: "4711", in: true},
		"at the third try":                       {own: user, keys: "1#2#4711#", in: true},
		"not at the fourth try":                  {own: user, keys: "1#2#3#4711#"},
		"not by silence":                         {own: user},
		"by number and PIN":                      {keys: "1001#4711#", in: true},
		"not to a number without a mailbox":      {keys: "1002#4711#"},
		"without a PIN from the own phone":       {own: user, noPIN: true, in: true},
		"not without a PIN from another phone":   {keys: "1001##1001#0000#", noPIN: true},
		"not with a PIN that has further digits": {own: user, keys: "47110#"},
	} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(o *office) {
				if tt.noPIN {
					o.must(o.store.Put(o.Context(), user, kv.Record{Name: pinName}))
				}
				if heard := o.retrieve(tt.own, tt.keys).Rest(); strings.Contains(heard, in) != tt.in {
					o.Errorf("heard %q", heard)
				}
			})
		})
	}
}

func TestWrongPINsLockTheMailboxOverCalls(t *testing.T) {
	inOffice(t, func(o *office) {
		lock := func() {
			o.retrieve(user, "9991#9992#9993#").Rest()
			o.retrieve("", "1001#9994#1001#9995#1001#9996#").Rest()
			o.retrieve(user, "4711#").Expect("This mailbox is locked.")
		}
		lock()
		time.Sleep(lockouts[inside].window)
		o.retrieve(user, "4711##").Expect("Goodbye.")
		lock()
		o.must(o.mailbox().Apply(o.Context(), Change{PIN: "87654321"}))
		o.retrieve(user, "87654321#").Expect("You have no messages.")

		records, err := o.store.Get(o.Context(), user)
		o.must(err)
		if pin, _ := kv.Find(records, pinName); bytes.Contains(pin.Value, []byte("87654321")) || strings.Contains(o.log.String(), "9991") {
			o.Error("a PIN is stored or logged")
		}
	})
}

func TestCallsThatBeganBeforeALockoutAreLockedOut(t *testing.T) {
	inOffice(t, func(o *office) {
		early := o.retrieve(user, "")
		early.Expect("Please enter your pin")
		for range maxAttempts {
			if err := o.mailbox().authenticate(o.Context(), inside, "0000"); !errors.Is(err, errWrongPIN) {
				o.Fatal(err)
			}
		}
		early.Press("4711#")
		early.Expect("This mailbox is locked.")
	})
}

func TestTheOwnerChangesGreetingAndPIN(t *testing.T) {
	inOffice(t, func(o *office) {
		c := o.retrieve(user, "4711#01")
		c.Speak(440, time.Second)
		c.Press("#")
		c.Expect("Press 1 to accept")
		c.Press("3")
		c.Speak(600, 2*time.Second)
		c.Press("#2")
		c.Expect("[600 Hz, 2.0 s]")
		c.Press("1")
		c.Expect("Your change has been saved.")
		o.equal(o.call(true).Expect("beep"), "[600 Hz, 2.0 s]")

		c = o.retrieve(user, "4711#051234#1235#")
		c.Expect("Nothing was changed.")
		c.Press("051234#1234#02#")
		c.Rest()
		o.retrieve(user, "1234#").Expect("You have no messages.")
		o.call(true).Expect("is on the phone.")
		time.Sleep(2 * time.Minute)
		o.equal(strings.Join(o.store.AllKeys(), " "), user)
	})
}
