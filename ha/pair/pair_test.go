package pair

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var begin = time.Unix(1_000_000, 0)

func TestAChangeIsReleasedWhenDiskAndStandbyHaveIt(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.put("a", "1")
	d.settle()
	d.wantAnswered("a", false)
	d.durable = d.seq
	d.settle()
	d.wantAnswered("a", false)
	d.flow()
	d.wantAnswered("a", true)
	d.put("b", "1")
	d.flow()
	d.wantAnswered("b", false)
	d.durable = d.seq
	d.settle()
	d.wantAnswered("b", true)
	d.wantSame()
}

func TestNothingIsReleasedAloneUntilThatIsRecorded(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.put("a", "1")
	d.durable = d.seq
	d.pass(Patience - 10*time.Millisecond)
	if _, ok := d.s.Proposal(); ok {
		t.Error("gave the standby up too soon")
	}
	d.pass(20 * time.Millisecond)
	if synced, ok := d.s.Proposal(); !ok || synced {
		t.Fatal("does not give up a silent standby")
	}
	d.settle()
	d.wantAnswered("a", false)
	d.s.Proposed(d.now, errors.New("no quorum"))
	d.settle()
	d.wantAnswered("a", false)
	d.pass(retryPause)
	if synced, ok := d.s.Proposal(); !ok || synced {
		t.Fatal("does not propose again")
	}
	d.s.Proposed(d.now, nil)
	d.settle()
	d.wantAnswered("a", true)
}

// From the proposal of "in sync" on, whatever becomes of it, the standby is
// needed.
func TestAProposalThatFailedMayStillCome(t *testing.T) {
	d := newDuo(t, false)
	for ok, synced := false, false; !ok || !synced; synced, ok = d.s.Proposal() {
		d.flow()
		d.pass(10 * time.Millisecond)
	}
	d.put("a", "1")
	d.durable = d.seq
	d.settle()
	d.wantAnswered("a", false)
	d.s.Proposed(d.now, errors.New("timeout"))
	d.settle()
	d.wantAnswered("a", false)
	d.flow()
	d.wantAnswered("a", true)
	d.pass(retryPause)
	if synced, ok := d.s.Proposal(); !ok || !synced {
		t.Error("a standby in good order is not proposed again")
	}
}

// While this process stands still, what the standby says waits in a queue of
// ours. Only when nothing is in there it is silent.
func TestOwnLatenessAccusesNobody(t *testing.T) {
	var c Clock
	d := newDuo(t, false)
	d.sync()
	real := d.now
	step := func(stalled time.Duration) {
		real = real.Add(10*time.Millisecond + stalled)
		c.Look(real, 10*time.Millisecond)
		d.now = c.Now(real)
		d.s.Tick(d.now, d.server)
	}
	step(0)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		d.put("a", fmt.Sprint(i))
		for range 3 { // woken late, and its queue is read later still
			step(time.Duration(rng.Int64N(int64(time.Second))))
			if _, ok := d.s.Proposal(); ok {
				t.Fatal("gave the standby up for its own lateness")
			}
		}
		d.flow()
	}
	d.put("a", "last")
	gaveUp := time.Duration(0)
	for begun := real; gaveUp == 0 && real.Sub(begun) < time.Minute; {
		step(30 * time.Millisecond)
		if synced, ok := d.s.Proposal(); ok && !synced {
			gaveUp = real.Sub(begun)
		}
	}
	if gaveUp == 0 || gaveUp > time.Second {
		t.Errorf("a process that is always late gave up a silent standby after %v", gaveUp)
	}
}

// Nobody waits, so nothing is lost: a short silence then costs no log entry, a
// long one does, for the operator to see.
func TestASilenceInWhichNobodyWaits(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	for silent := time.Duration(0); silent < Absent-10*time.Millisecond; silent += 10 * time.Millisecond {
		d.pass(10 * time.Millisecond)
		if _, ok := d.s.Proposal(); ok {
			t.Fatalf("gave the standby up after %v", silent)
		}
	}
	d.pass(20 * time.Millisecond)
	if synced, ok := d.s.Proposal(); !ok || synced {
		t.Error("does not give up a standby that is silent for long")
	}
}

// A standby whose process has ended, as the cluster says, is not waited for.
func TestAStandbyThatIsGone(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.s.Gone()
	d.put("a", "1")
	d.pass(Hasty)
	if synced, ok := d.s.Proposal(); !ok || synced {
		t.Error("waits for a standby that is gone")
	}
	d = newDuo(t, false)
	d.sync()
	d.s.Gone()
	d.put("a", "1")
	d.flow() // it is back
	d.put("a", "2")
	d.pass(Hasty)
	if _, ok := d.s.Proposal(); ok {
		t.Error("a standby that is heard again is given up in haste")
	}
}

// A standby that is silent again and again is not recorded as in sync, and out
// of it, without end.
func TestAPairThatFlapsCommitsLittle(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	commits := 0
	const minutes = 2
	for begun := d.now; d.now.Sub(begun) < minutes*time.Minute; {
		d.put("a", "1")
		// It is away for 300 ms of each second.
		for i := range 100 {
			if i < 70 {
				d.flow()
			}
			d.pass(10 * time.Millisecond)
			if _, ok := d.propose(); ok {
				commits++
			}
			if i == 75 {
				d.put("a", "2")
			}
		}
	}
	if most := minutes * 60 / 2; commits > most {
		t.Errorf("%d commits in %d minutes, want at most %d", commits, minutes, most)
	}
	for i := range 2 * int(lastPause/time.Second) { // and when it is well again
		for range 100 {
			d.flow()
			d.pass(10 * time.Millisecond)
			d.propose()
		}
		if d.s.Synced() {
			break
		}
		if i > int(lastPause/time.Second) {
			t.Fatal("a standby that is well again does not join")
		}
	}
}

func TestAResyncReplacesWhatDiffersAndNoMore(t *testing.T) {
	d := newDuo(t, false)
	for i := range 3000 {
		rec := Record{Key: fmt.Sprint(i), Epoch: 1, Value: []byte("v")}
		d.server.Put(rec)
		d.standby.Put(rec)
	}
	d.standby.Put(Record{Key: "not the server's"})
	d.standby.Put(Record{Key: "7", Epoch: 2, Value: []byte("newer, never promised")})
	delete(d.standby.m, "8")
	d.sync()
	d.wantSame()
	if replaced, removed := d.r.Divergence(); replaced != 1 || removed != 1 {
		t.Errorf("divergence %d, %d; want 1, 1", replaced, removed)
	}
	if last, _ := d.s.Position(); last > 100 {
		t.Errorf("%d items for 3 differences in 3000 records", last)
	}
}

// A registration that was refreshed differs in nothing but its end.
func TestAResyncComparesEveryFieldOfARecord(t *testing.T) {
	is := Record{Key: "k", Epoch: 2, Expires: 5, Value: []byte("v")}
	for name, was := range map[string]Record{
		"epoch": {"k", 1, 5, []byte("v")}, "end": {"k", 2, 4, []byte("v")}, "no end": {"k", 2, 0, []byte("v")}, "value": {"k", 2, 5, []byte("w")},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDuo(t, false)
			d.server.Put(is)
			d.standby.Put(was)
			d.sync()
			d.wantSame()
		})
	}
}

func TestWhatDiffersInSyncIsNoticedAndHeals(t *testing.T) {
	d := newDuo(t, false)
	for i := range 100 {
		d.put(fmt.Sprint(i), "v")
	}
	d.sync()
	d.standby.Put(Record{Key: "7", Value: []byte("flipped")})
	var gone bool
	for range 1000 {
		d.flow()
		d.pass(10 * time.Millisecond)
		if synced, ok := d.propose(); ok {
			gone = gone || !synced
		}
	}
	if !gone || d.s.Mismatches() != 1 || !d.s.Synced() {
		t.Errorf("recorded: %v, mismatches %d, in sync again: %v", gone, d.s.Mismatches(), d.s.Synced())
	}
	d.wantSame()
}

func TestLostMessagesAreSentAgainWithinTheWindow(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	value := string(make([]byte, 1000))
	for i := range 3000 {
		d.put(fmt.Sprint(i), value)
	}
	under := 0
	for data, ok := d.s.Next(d.now, 1, WindowBytes); ok; data, ok = d.s.Next(d.now, 1, WindowBytes) { // all lost
		size := 0
		for _, it := range data.Items {
			size += it.size()
		}
		if size > MaxBatch {
			t.Errorf("a message of %d bytes", size)
		}
		under += size
	}
	if under > WindowBytes || under < WindowBytes-2000 {
		t.Errorf("%d bytes under way, want up to %d", under, WindowBytes)
	}
	d.pass(firstRetry + WindowBytes*perByte)
	d.flow()
	d.wantSame()
}

// What was under way when something got lost reports the same gap again and again:
// everything is sent once more, not once for each report.
func TestAGapIsAnsweredOnce(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	for i := range 100 {
		d.put(fmt.Sprint(i), "value")
	}
	d.s.Next(d.now, 1, WindowBytes) // lost
	_, acked := d.s.Position()
	for report := range 3 {
		d.pass(6 * time.Millisecond)
		gap := d.r.Ack(1)
		gap.Pos, gap.Gap = acked, true
		d.s.Ack(d.now, &gap, d.server)
		if again, ok := d.s.Next(d.now, 1, WindowBytes); ok != (report == 0) {
			t.Errorf("report %d: %d items are sent again", report+1, len(again.Items))
		}
	}
	d.pass(lastRetry)
	d.flow()
	d.wantSame()
}

// Streams to one peer share a window.
func TestNoMoreIsUnderWayThanTheWindow(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	for i := range 100 {
		d.put(fmt.Sprint(i), string(make([]byte, 1000)))
	}
	under := 0
	for data, ok := d.s.Next(d.now, 1, 10_000); ok; data, ok = d.s.Next(d.now, 1, 10_000) {
		for _, it := range data.Items {
			under += it.size()
		}
	}
	if under > 10_000 || under < 8_000 {
		t.Errorf("%d bytes are under way, want up to 10,000", under)
	}
}

func TestMessagesOfAnEarlierStreamChangeNothing(t *testing.T) {
	d := newDuo(t, false)
	d.put("k", "old")
	ack := d.r.Ack(1)
	d.s.Ack(d.now, &ack, d.server)
	d.put("k", "older than what follows")
	late, ok := d.s.Next(d.now, 1, WindowBytes) // the whole beginning of a stream
	if !ok || late.Prev != 0 {
		t.Fatal("no beginning")
	}
	d.r.Data(&late, d.standby)
	// The server's process begins anew; its stream is another one.
	d.s = NewSender(d.now, 3, true, false, func() uint64 { d.streams++; return d.streams })
	d.put("k", "new")
	d.sync()
	d.wantSame()
	d.r.Data(&late, d.standby)
	d.wantSame()
	if ack := d.r.Ack(1); ack.Stream == late.Stream {
		t.Error("the standby went back to the earlier stream")
	}
	other := late
	other.Epoch, other.Stream, other.For = 2, 99, d.r.Ack(1).Session
	if d.r.Data(&other, d.standby) {
		t.Error("a stream of an earlier epoch was taken")
	}
	d.wantSame()
}

func TestAStandbyThatRestartedIsComparedAgain(t *testing.T) {
	d := newDuo(t, false)
	for i := range 50 {
		d.put(fmt.Sprint(i), "v")
	}
	d.sync()
	d.standby.m = map[string]Record{} // it lost its disk, too
	d.restart()
	d.put("later", "v")
	d.durable = d.seq
	d.settle()
	d.wantAnswered("later", false)
	d.flow()
	d.wantSame()
	d.wantAnswered("later", true)
}

func TestAFullStandbyIsGivenUpAndComesBack(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.standby.full = true
	d.put("a", "1")
	d.durable = d.seq
	gone := false
	for range 20 {
		d.flow()
		d.pass(10 * time.Millisecond)
		if synced, ok := d.propose(); ok {
			gone = gone || !synced
		}
	}
	if !gone || !d.s.StandbyFull() {
		t.Errorf("given up: %v, known to be full: %v", gone, d.s.StandbyFull())
	}
	d.standby.full = false
	d.sync()
	d.wantSame()
}

func TestTheRingIsBounded(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	value := string(make([]byte, 100_000))
	for i := 0; !d.s.Full(); i++ {
		d.put(fmt.Sprint(i%10), value)
		if i > 1000 {
			t.Fatal("changes are taken without end while the standby is silent and that is not recorded")
		}
	}
	d.pass(Slowest)
	d.propose() // out of sync
	d.durable = d.seq
	d.settle()
	for range 1000 {
		d.put("k", value)
		if d.s.Full() || d.s.items.bytes > RingBytes+len(value)*2 {
			t.Fatalf("%d bytes are kept for a standby that is out of sync", d.s.items.bytes)
		}
	}
	d.sync()
	d.wantSame()
}

func TestADeposedSenderReleasesNothing(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.put("a", "1")
	d.durable = d.seq
	if d.s.Refused(3) || !d.s.Refused(4) || d.s.Refused(4) {
		t.Error("only a later epoch is news, and once")
	}
	d.flow()
	d.wantAnswered("a", false)
	if n := len(d.s.Fail()); n != 1 {
		t.Errorf("%d callers wait, want 1", n)
	}
}

// A disk of one's own that stands still is not the standby's fault.
func TestASlowDiskAccusesNobody(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	for range 200 {
		d.put("a", "1")
		d.flow()
		d.pass(10 * time.Millisecond)
		if _, ok := d.propose(); ok {
			t.Fatal("gave up a standby that has everything")
		}
	}
}

// The next process of a standby is heard before it is known what it has: until
// then nothing is promised on its behalf.
func TestAStandbyThatRestartedHasNothingUntilItIsCompared(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.put("a", "1")
	d.durable = d.seq
	d.standby.m = map[string]Record{}
	d.restart()
	ack := d.r.Ack(1)
	d.s.Ack(d.now, &ack, d.server)
	d.settle()
	d.wantAnswered("a", false)
	d.flow()
	d.wantAnswered("a", true)
	d.wantSame()
}

func TestAVolatileChangeNeedsTheDiskWhereNoStandbyIsInSync(t *testing.T) {
	d := newDuo(t, false)
	d.seq++
	d.s.Promise(d.now, d.seq, true, func(err error) { d.answers["a"] = err })
	d.settle()
	d.wantAnswered("a", false)
	d.durable = d.seq
	d.settle()
	d.wantAnswered("a", true)
}

// Where messages take longer than the time between two heartbeats, a standby
// asks for a stream many times before it gets the first one.
func TestAStandbyThatIsFarAwayGetsInSync(t *testing.T) {
	const way = 2 * Heartbeat
	d := newDuo(t, false)
	for i := range 100 {
		d.put(fmt.Sprint(i), "v")
	}
	type letter struct {
		at   time.Time
		read func()
	}
	var under []letter
	for tick := 0; !d.s.Synced(); tick++ {
		if tick > 300 {
			t.Fatalf("not in sync after %v", d.now.Sub(begin))
		}
		if tick%5 == 0 {
			ack := d.r.Ack(1)
			under = append(under, letter{d.now.Add(way), func() { d.s.Ack(d.now, &ack, d.server) }})
		}
		for data, ok := d.s.Next(d.now, 1, WindowBytes); ok; data, ok = d.s.Next(d.now, 1, WindowBytes) {
			under = append(under, letter{d.now.Add(way), func() { d.r.Data(&data, d.standby) }})
		}
		d.pass(10 * time.Millisecond)
		d.propose()
		for len(under) > 0 && !under[0].at.After(d.now) {
			under[0].read()
			under = under[1:]
		}
	}
	d.wantSame()
}

func TestAnAcknowledgementOfWhatWasNeverSentChangesNothing(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.put("a", "1")
	d.durable = d.seq
	ack := d.r.Ack(1)
	ack.Pos += 100
	d.s.Ack(d.now, &ack, d.server)
	d.settle()
	d.wantAnswered("a", false)
	d.flow()
	d.wantAnswered("a", true)
}

func TestNothingIsSentToWhoIsSilent(t *testing.T) {
	d := newDuo(t, false)
	d.sync()
	d.pass(Missed)
	d.put("a", "1")
	if data, ok := d.s.Next(d.now, 1, WindowBytes); ok {
		t.Errorf("%d items are sent to a standby that was not heard for %v", len(data.Items), Missed)
	}
	d.flow()
	d.wantSame()
}
