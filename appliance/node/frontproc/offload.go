package frontproc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/media/relay/offload"
)

// The pause after a failure doubles, since each try starts a helper.
const offloadInterval, maxOffloadPause = time.Second, time.Minute

var (
	errOffloadOff       = errors.New("the setting " + api.OffloadSetting + " is off")
	errOffloadForbidden = errors.New("root has not started bellwether-offload.socket")
	errOffloadNoHelper  = errors.New("the node runs without " + offload.SocketVariable)
)

// offloadState is the node's table in the kernel, and whether it works.
type offloadState struct {
	client offload.Client
	status atomic.Pointer[api.Offload]
}

// offloadOutcome tells whether the cause for forwarding in user space is a choice or a failure.
func offloadOutcome(mode string, cause error) api.Offload {
	absent := errors.Is(cause, errOffloadForbidden) || errors.Is(cause, errOffloadNoHelper)
	if errors.Is(cause, errOffloadOff) || absent && mode != api.OffloadOn {
		return api.Offload{State: api.OffloadOff, Cause: cause.Error()}
	}
	return api.Offload{State: api.OffloadFailed, Cause: cause.Error()}
}

func (p *Process) offloadMode() string {
	mode, _ := p.ctl.State().Setting(api.OffloadSetting)
	return cmp.Or(mode, api.OffloadAuto)
}

// runOffload stays connected to the helper while the setting and the machine permit, until ctx ends.
func (p *Process) runOffload(ctx context.Context) {
	if p.os.Virtual != nil || p.cfg.Witness() {
		return
	}
	for pause := offloadInterval; ctx.Err() == nil; pause = min(2*pause, maxOffloadPause) {
		began := time.Now()
		conn, err := p.dialOffload()
		if err == nil {
			err = p.useOffload(ctx, conn)
		}
		if ctx.Err() != nil {
			return
		}
		mode := p.offloadMode()
		p.setOffload(offloadOutcome(mode, err))
		if conn == nil || time.Since(began) > maxOffloadPause {
			pause = offloadInterval
		}
		for left := pause; left > 0 && mode == p.offloadMode(); left -= offloadInterval {
			select {
			case <-ctx.Done():
			case <-cadence.After(offloadInterval):
			}
		}
	}
}

func (p *Process) dialOffload() (*net.UnixConn, error) {
	path := os.Getenv(offload.SocketVariable)
	switch {
	case p.offloadMode() == api.OffloadOff:
		return nil, errOffloadOff
	case path == "":
		return nil, errOffloadNoHelper
	}
	conn, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: path})
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, errOffloadForbidden
	}
	return conn, err
}

func (p *Process) useOffload(ctx context.Context, conn *net.UnixConn) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return p.offload.client.Run(ctx, conn, func() (l offload.Lease) {
		if p.offloadMode() == api.OffloadOff {
			cancel(errOffloadOff)
			return l
		}
		low, high := p.ctl.State().MediaPorts()
		l.Low, l.High = uint16(low), uint16(high)
		l.Addresses, l.Until = p.addresses.Held()
		return l
	}, func() { p.setOffload(api.Offload{State: api.OffloadOn}) })
}

func (p *Process) setOffload(now api.Offload) {
	switch was := p.offload.status.Swap(&now); {
	case was != nil && *was == now:
	case now.State == api.OffloadOn:
		p.log.Info("the kernel forwards plain RTP")
	case now.State == api.OffloadFailed:
		p.log.Warn("forward RTP in the kernel", "err", now.Cause)
	case was != nil && was.State != now.State:
		p.log.Info("the kernel forwards no RTP", "cause", now.Cause)
	}
}

// offloadStatus is nil at a node without a relay.
func (p *Process) offloadStatus() *api.Offload {
	s := p.offload.status.Load()
	if s != nil && s.State == api.OffloadOn {
		return &api.Offload{State: s.State, Streams: p.relay.Totals().Offloaded}
	}
	return s
}

func (p *Process) offloadAlarms() []api.Alarm {
	s, node := p.offload.status.Load(), p.cfg.Node.Name
	if s == nil || s.State != api.OffloadFailed {
		return nil
	}
	return []api.Alarm{alarm.OffloadUnavailable.Alarm(node, node, fmt.Sprintf("node %s cannot forward RTP in the kernel: %s", node, s.Cause))}
}

var descOffloadUp = prometheus.NewDesc("bellwether_media_offload_up", "1 while this node's kernel can forward plain RTP, else 0.", nil, nil)

func (p *Process) collectOffload(ch chan<- prometheus.Metric) {
	var up float64
	if s := p.offload.status.Load(); s != nil && s.State == api.OffloadOn {
		up = 1
	}
	ch <- prometheus.MustNewConstMetric(descOffloadUp, prometheus.GaugeValue, up)
}
