package calls

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/ladder/laddertest"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// holding is a cluster that holds a trace, which a test may let grow.
func holding(t *api.Trace) *admintest.Source {
	src := cluster()
	src.Traced = func(q api.TraceQuery) api.Trace {
		if q.CallID != "c0ffee@192.0.2.7" && q.User != "alice" {
			return api.Trace{}
		}
		return *t
	}
	return src
}

func TestTheLadderOfACall(t *testing.T) {
	all := laddertest.Call(true)
	st := newStage(t, holding(&all), New())
	st.do(viewtest.Press("enter"))
	st.shows("1 of 12", "├────────▶├────────▶├", "192.0.2.7:5070 → p1 udp", "m=audio 40000")
	viewtest.Golden(t, "trace", st.top(), st.c)
	for range 2 {
		st.do(viewtest.Press("down"))
	}
	st.shows("3 of 12", "180 Ringing", "198.51.100.20:5060 → p2 udp", "Via")

	st.do(viewtest.Press("f"))
	st.shows("8 of 51", "198.51.100.20:5060 → p2 udp")
	viewtest.Golden(t, "trace-hops", st.top(), st.c)
	st.do(viewtest.Press("down"), viewtest.Press("enter"))
	st.shows("SIP/2.0 180 Ringing", "p2 → s2")
}

func TestTwoMessagesAreCompared(t *testing.T) {
	all := laddertest.Call(false)
	st := newStage(t, holding(&all), NewTrace("c0ffee@192.0.2.7"))
	st.do(viewtest.Press("f"), viewtest.Press("d"), viewtest.Press("down"))
	st.shows("●")
	st.do(viewtest.Press("d"))
	st.shows("- 192.0.2.7:5070 → p1", "+ p1 → s1", "+ Via", "~ Max-Forwards   70", "→ 69")
	viewtest.Golden(t, "differences", st.top(), st.c)
}

func TestARunningCallIsFollowed(t *testing.T) {
	whole := laddertest.Call(false)
	now := whole
	now.Messages = whole.Messages[:13]
	st := newStage(t, holding(&now), NewTrace("c0ffee@192.0.2.7"))
	st.do(viewtest.Press("f"), viewtest.Press("down"), viewtest.Press("down"))
	now = whole
	st.do(view.Tick{})
	st.shows("3 of 13")
	st.do(viewtest.Press("r"))
	st.shows("3 of 49", "LIVE")
	now.Messages = whole.Messages[2:] // the oldest are forgotten
	now.More = true
	st.do(view.Tick{}, viewtest.Press("r"))
	st.shows("1 of 47", "truncated", "s1 → i1")
}

func TestMessagesAreFiltered(t *testing.T) {
	all := laddertest.Call(true)
	for i := range all.Messages { // what many phones can do is not what they do
		all.Messages[i].Raw = strings.Replace(all.Messages[i].Raw, "CSeq", "Allow: INVITE, BYE\r\nCSeq", 1)
	}
	st := newStage(t, holding(&all), NewTrace("c0ffee@192.0.2.7"))
	st.do(viewtest.Press("/"), viewtest.Type("be"), viewtest.Press("left"), viewtest.Type("Y"))
	st.shows("/bYe", "2 of 3", "BYE", "200 OK")
	st.hides("180 Ringing")
	st.do(viewtest.Press("end"), viewtest.Type("s"))
	st.shows("/bYes", "No message matches")
	st.do(viewtest.Press("enter"), viewtest.Press("esc"))
	st.shows("of 12")
}

func TestATraceThatIsNotThere(t *testing.T) {
	src := cluster()
	st := newStage(t, src, NewTrace("gone"))
	st.shows("No messages: the trace buffer")
	src.Err = api.Errorf(api.Unavailable, "nobody answers").Advise("wait")
	st.do(viewtest.Press("r"))
	st.shows("nobody answers: wait")
	viewtest.Check(t, st.top(), st.c)
}

func TestAnOldTraceStaysWhenTheNodeIsLost(t *testing.T) {
	all := laddertest.Call(false)
	src := holding(&all)
	st := newStage(t, src, NewTrace("c0ffee@192.0.2.7"))
	src.Err = api.Errorf(api.Unavailable, "nobody answers")
	st.c.Now = st.c.Now.Add(9 * time.Second)
	st.do(viewtest.Press("r"))
	st.shows("9 s old", "INVITE")
}

func TestATraceIsExported(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	all := laddertest.Call(false)
	st := newStage(t, holding(&all), NewTrace("c0ffee@192.0.2.7"))
	st.do(viewtest.Press("x"))
	st.shows(filepath.Join(dir, "call-20261130-120000.pcap"), filepath.Join(dir, "call-20261130-120000.txt"))
	st.do(viewtest.Type("x"), viewtest.Press("enter"), viewtest.Press("enter"))
	if want := "49 messages are in " + filepath.Join(dir, "x.pcap") + " and x.txt"; st.said != want || len(st.stack) != 1 {
		t.Errorf("it says %q, want %q:\n%s", st.said, want, st.text())
	}
	for name, begin := range map[string]string{"x.pcap": "M<\xb2\xa1", "x.txt": ""} {
		b, err := os.ReadFile(name)
		if err != nil || !strings.HasPrefix(string(b), begin) || len(b) < 1000 {
			t.Errorf("%s has %d bytes: %.20q, %v", name, len(b), b, err)
		}
	}

	// What is already exists is not replaced, and no half of an export stays.
	if err := os.WriteFile("mine.txt", []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := write("mine", all); err == nil || !strings.Contains(err.Error(), filepath.Join(dir, "mine.txt")+" already exists") {
		t.Errorf("over a file that is there: %v", err)
	}
	if left, _ := filepath.Glob("mine*"); len(left) != 1 {
		t.Errorf("there are %v", left)
	}
	for name, want := range map[string]string{"nowhere/call": dir + "/nowhere does not exist", "~/call": dir + "/home does not exist", "/sys/call": "no permission to write to /sys; choose another directory, as in ", "": "enter a file name", "here/": "enter a file name"} {
		t.Setenv("HOME", dir+"/home")
		if err := write(name, all); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", name, err, want)
		}
	}
}

// TestWhoIsAwayIsToldHowToGetTheFiles: on a node the files would not be his.
func TestWhoIsAwayIsToldHowToGetTheFiles(t *testing.T) {
	all := laddertest.Call(false)
	st := newStage(t, holding(&all), NewTrace("c0ffee@192.0.2.7"))
	st.c.NoFiles, st.c.Shell = "this is the node's machine", "ssh -p 2222 ops@192.0.2.1"
	st.do(viewtest.Press("x"))
	st.shows("this is the node's machine", "ssh -p 2222 ops@192.0.2.1 \\\n  'call trace --pcap - c0ffee@192.0.2.7' \\\n  > call-20261130-120000.pcap\n")
	viewtest.Golden(t, "fetching", st.top(), st.c)
}

func TestTheFilesOfAnExportAreNamed(t *testing.T) {
	all := laddertest.Call(false)
	c := viewtest.Small()
	asked, _ := viewtest.Fold(t, newExport(all), &c, viewtest.Type("/srv/no traces/call"))
	viewtest.Golden(t, "export", asked, c)
	asked, asks := viewtest.Fold(t, asked, &c, viewtest.Press("enter"), viewtest.Press("enter"))
	failed, _ := viewtest.Answer(t, asked, &c, nil, asks)
	viewtest.Golden(t, "export-failed", failed, c)
}

func TestWhatAUserDidIsListed(t *testing.T) {
	all := laddertest.User()
	now := all
	src := cluster()
	src.Traced = func(q api.TraceQuery) api.Trace {
		if q.User != "alice" { // what is asked for a call is forgotten
			return api.Trace{}
		}
		return now
	}
	st := newStage(t, src, NewUser("alice"))
	st.shows("3 calls and registrations", "▶ 12:02:00  call          bob    alice  confirmed", "call          alice  bob    486 Busy Here", "registration  alice  alice  200 OK")
	viewtest.Golden(t, "user", st.top(), st.c)

	// A ladder shows one of them, though the nodes do not hold it any more.
	st.do(viewtest.Press("down"), viewtest.Press("enter"))
	st.shows("1 of 2", "486 Busy Here")
	st.hides("REGISTER", "200 OK")
}
