package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/machine/httppost"
	"bellwether/controller/monitor/alarm"
)

// Targets returns those of the values of alarms.webhook and alarms.syslog; "" is none.
func Targets(m machine.Machine, node, webhook, syslog string) (all []Target) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return m.Dial(ctx, net.Dialer{}, network, address)
	}
	if webhook != "" {
		all = append(all, &Webhook{httppost.NewWith(webhook, dial)})
	}
	if syslog != "" {
		s := NewSyslog(syslog, node)
		s.machine = m
		all = append(all, s)
	}
	return all
}

// Webhook posts messages in JSON to a URL. An answer of 2xx means that it was
// taken; one of 4xx, save 408 and 429, that it never will be. Redirects are not
// followed.
type Webhook struct{ client *httppost.Client }

// String names the host only: a URL may hold a secret.
func (w *Webhook) String() string { return "webhook at " + w.client.Host() }

// Send posts m.
func (w *Webhook) Send(ctx context.Context, m Message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode an alarm: %w: %w", ErrRefused, err)
	}
	err = w.client.Post(ctx, nil, body)
	switch c, _ := errors.AsType[httppost.Status](err); {
	case err == nil:
		return nil
	case c/100 == 4 && c != http.StatusRequestTimeout && c != http.StatusTooManyRequests:
		return fmt.Errorf("post an alarm: %w: %w", ErrRefused, err)
	}
	return fmt.Errorf("post an alarm: %w", err)
}

// Syslog sends messages as RFC 5424 says, over UDP (RFC 5426) or TCP with octet
// counting (RFC 6587 §3.4.1). To /dev/log of this machine it sends the BSD format
// of syslog(3), since journald does not parse RFC 5424.
type Syslog struct {
	network, address string
	host, node       string
	machine          machine.Machine
}

// LocalSyslog is the syslog socket of this machine.
const LocalSyslog = "/dev/log"

// NewSyslog returns a target: "local", udp://HOST:PORT or tcp://HOST:PORT.
func NewSyslog(to, node string) *Syslog {
	s := &Syslog{network: "unixgram", address: LocalSyslog, node: node}
	if u, err := url.Parse(to); err == nil && u.Host != "" {
		s.network, s.address = u.Scheme, u.Host
	}
	if s.host, _ = os.Hostname(); s.host == "" {
		s.host = node
	}
	return s
}

func (s *Syslog) String() string { return "syslog at " + s.address }

// Send opens a connection for m: alarms are rare.
func (s *Syslog) Send(ctx context.Context, m Message) error {
	c, err := s.machine.Dial(ctx, net.Dialer{}, s.network, s.address)
	if err != nil {
		return fmt.Errorf("send to syslog: %w", err)
	}
	defer c.Close()
	if at, ok := ctx.Deadline(); ok {
		if err := c.SetDeadline(at); err != nil {
			return fmt.Errorf("send to syslog: %w", err)
		}
	}
	line := s.format(m)
	if s.network == "tcp" {
		line = fmt.Sprintf("%d %s", len(line), line)
	}
	if _, err := io.WriteString(c, line); err != nil {
		return fmt.Errorf("send to syslog: %w", err)
	}
	return nil
}

const (
	facility  = 16 // local0
	critical  = 2  // RFC 5424 §6.2.1
	warning   = 4
	notice    = 5
	maxSyslog = 2048 // bytes: what every receiver should take (RFC 5424 §6.1)
)

// format makes a message of RFC 5424 §6, or of RFC 3164 §4.1 without a host name
// for the local socket.
func (s *Syslog) format(m Message) string {
	severity := warning
	switch {
	case m.Event == "ended", m.Alarm.Suppressed:
		severity = notice
	case m.Alarm.Severity == alarm.Critical:
		severity = critical
	}
	code, _, _ := strings.Cut(m.Alarm.Code, ":")
	data := fmt.Sprintf(`[alarm@32473 event="%s" key="%s" severity="%s" node="%s" cluster="%s"]`,
		quote(m.Event), quote(m.Alarm.Key), quote(m.Alarm.Severity), quote(m.Alarm.Node), quote(m.Cluster))
	text := fmt.Sprintf("<%d>1 %s %s bellwether %d %s %s %s: %s; %s", facility*8+severity, m.At.UTC().Format(time.RFC3339),
		printable(s.host, 255), os.Getpid(), printable(code, 32), data, m.Event, m.Alarm.Text, m.Alarm.WhatToDo)
	if s.network == "unixgram" {
		text = fmt.Sprintf("<%d>%s bellwether[%d]: %s %s (%s): %s; %s", facility*8+severity, m.At.Local().Format(time.Stamp),
			os.Getpid(), m.Event, m.Alarm.Key, m.Alarm.Severity, m.Alarm.Text, m.Alarm.WhatToDo)
	}
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
	return strings.ToValidUTF8(text[:min(len(text), maxSyslog)], "")
}

// quote escapes a parameter's value (RFC 5424 §6.3.3).
func quote(v string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, `]`, `\]`).Replace(v)
}

// printable keeps what a header field may hold, at most n bytes of it.
func printable(v string, n int) string {
	v = strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return -1
		}
		return r
	}, v)
	if v == "" {
		return "-"
	}
	return v[:min(len(v), n)]
}
