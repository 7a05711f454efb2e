// Package httppost posts JSON to an operator's URL, for the webhooks of alarms and of web calls.
//
// It neither queues nor retries, and follows no redirect.
//
// Invariants: of the URL, which may hold a secret, only the host is ever named. At most 64 KiB each
// of a response's header and body are read.
//
// Failure mode: only the caller's context ends a request that gets no response.
package httppost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	maxResponse = 64 << 10
	maxPause    = time.Hour
)

// Status is the error for a response other than 2xx.
type Status int

func (s Status) Error() string {
	return strings.TrimSpace(fmt.Sprint(int(s), " ", http.StatusText(int(s))))
}

// Code returns the number.
func (s Status) Code() int { return int(s) }

// Throttled is the error for a response with Retry-After.
type Throttled struct {
	Status
	Pause time.Duration // at most maxPause
}

func (t Throttled) Unwrap() error { return t.Status }

// RetryAfter returns Pause.
func (t Throttled) RetryAfter() time.Duration { return t.Pause }

// Client posts to one URL. It is safe for concurrent use.
type Client struct {
	url  string
	http http.Client
}

// New returns the client of an http or https URL. A user in the URL is sent by basic authentication.
func New(u string) *Client { return NewWith(u, new(net.Dialer).DialContext) }

// Dial opens a connection, as net.Dialer.DialContext does.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// NewWith is New with what opens the connections.
func NewWith(u string, dial Dial) *Client {
	return &Client{url: u, http: http.Client{
		Transport: &http.Transport{
			DialContext: dial, ForceAttemptHTTP2: true, Proxy: http.ProxyFromEnvironment,
			MaxResponseHeaderBytes: maxResponse, IdleConnTimeout: time.Minute, TLSHandshakeTimeout: 10 * time.Second,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Host returns the host of the URL, with its port if it has one.
func (c *Client) Host() string {
	u, err := url.Parse(c.url)
	if err != nil {
		return ""
	}
	return u.Host
}

// Post returns nil if the receiver has taken the body. header may be nil.
func (c *Client) Post(ctx context.Context, header http.Header, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is malformed")
	}
	maps.Copy(req.Header, header)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "bellwether")
	resp, err := c.http.Do(req)
	if err != nil {
		// The outer error has the URL, and what the inner one quotes of a response may repeat it.
		if text, _, quotes := strings.Cut(errors.Unwrap(err).Error(), ` "`); quotes {
			return errors.New(text)
		}
		return errors.Unwrap(err)
	}
	defer func() { _ = resp.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxResponse)) // so that the connection can be used again
	if taken(resp) {
		return nil
	}
	if pause := retryAfter(resp.Header.Get("Retry-After"), time.Now()); pause > 0 {
		return Throttled{Status(resp.StatusCode), pause}
	}
	return Status(resp.StatusCode)
}

// taken reports 2xx, or the redirect to its result with which Google Apps Script answers a POST that
// it has run. Any other redirect may lead to a login or a home page, and have dropped the body.
func taken(resp *http.Response) bool {
	location, err := resp.Location()
	return resp.StatusCode/100 == 2 || resp.StatusCode == http.StatusFound && err == nil && location.Host == "script.googleusercontent.com"
}

// retryAfter reads seconds or a date (RFC 9110 §10.2.3).
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxPause)
	}
	if at, err := http.ParseTime(value); err == nil {
		return min(at.Sub(now), maxPause)
	}
	return 0
}
