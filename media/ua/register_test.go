package ua

import (
	"errors"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

func TestACallThatGetsThroughRepeatsARefusedRegistration(t *testing.T) {
	pbx, requests := server(t)
	u, results := listen(t, pbx, nil), make(chan error)
	u.after = func(_ time.Duration, fn func()) *time.Timer { return time.AfterFunc(time.Hour, fn) }
	go u.Register(t.Context(), func(err error) { results <- err })
	seen := map[string]bool{}
	answer := func(status int) {
		r := next(t, requests)
		for seen[branchOf(r.Message)] {
			r = next(t, requests)
		}
		seen[branchOf(r.Message)] = true
		respond(r, status)
	}
	ring := func() {
		d, statuses := u.Account().New("call", "", "sip:alice@pbx.test"), make(chan int, 16)
		m := u.Account().Request(&d, "INVITE")
		m.Add(sipmsg.Authorization, `Digest username="web"`)
		u.Send(m, func(r dialog.Response) { statuses <- r.Status() })
		for answer(180); next(t, statuses) != 180; {
		}
	}
	answer(401)
	if err := next(t, results); !errors.Is(err, ErrCredentials) {
		t.Fatal(err)
	}
	ring()
	answer(403)
	if next(t, results) == nil {
		t.Fatal("403 registers")
	}
	if u.refused.Load() {
		t.Error("every call repeats a registration that is still refused")
	}
	u.RegisterNow()
	answer(200)
	if err := next(t, results); err != nil {
		t.Error(err)
	}
}
