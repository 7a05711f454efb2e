package phone

import (
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"time"
)

// recovery times the REGISTERs of a phone with a Habit, and with them its connections.
type recovery struct {
	p    *Phone
	wire *natStream

	mu     sync.Mutex
	random *rand.Rand
}

func newRecovery(p *Phone) *recovery {
	own := crc32.ChecksumIEEE([]byte(p.cfg.AOR + p.cfg.Instance))
	r := &recovery{p: p, random: rand.New(rand.NewPCG(p.cfg.Seed, uint64(own)))}
	r.wire = newNATStream(&p.cfg, r.disconnected)
	return r
}

func (r *recovery) draw() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.random.Float64()
}

func (r *recovery) registered(granted time.Duration) {
	r.p.reg.schedule(r.p.cfg.Habit.refresh(granted), r.refresh)
	r.p.reg.overFlow.Store(true)
	if r.wire.current() == nil { // it ended right behind the 200
		r.redial()
	}
}

// disconnected fails every open transaction.
func (r *recovery) disconnected() {
	r.p.reg.reconnects.Add(1)
	open := r.p.ep.waiting()
	r.redial()
	for _, c := range open {
		c.tx.Terminate()
	}
}

// redial plans the first attempt, if the phone had registered over the connection that ended.
func (r *recovery) redial() {
	if !r.p.reg.overFlow.Swap(false) {
		return
	}
	if pause, ok := r.p.cfg.Habit.redial(r.draw()); ok {
		r.p.reg.schedule(pause, func() { r.attempt(0) })
	}
}

func (r *recovery) refresh() {
	p := r.p
	if !p.reg.overFlow.Load() {
		r.attempt(0)
		return
	}
	err := p.register(p.ctx, p.cfg.Expires)
	if _, redials := p.cfg.Habit.redial(0); err == nil || redials && (errors.Is(err, errConnectionLost) || !p.reg.overFlow.Load()) {
		return // the next REGISTER is planned by registered or by redial
	}
	r.conclude(err, 0)
}

func (r *recovery) attempt(failures int) {
	r.conclude(r.p.register(r.p.ctx, r.p.cfg.Expires), failures)
}

// conclude reports an attempt that followed so many failures, and backs off if it failed too.
func (r *recovery) conclude(err error, failures int) {
	p := r.p
	if p.ctx.Err() != nil {
		return
	}
	if err != nil {
		pause := p.cfg.Habit.backOff(failures+1, r.draw())
		p.log.Warn("not registered", "err", err, "retry_in", pause)
		p.reg.schedule(pause, func() { r.attempt(failures + 1) })
	}
	if p.cfg.OnRecovery != nil {
		p.cfg.OnRecovery(err)
	}
}
