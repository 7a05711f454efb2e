package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	timeout = 10 * time.Second // of one attempt
	minKey  = 24               // bytes
)

// ParseSecret returns the key of a secret: base64, usually after "whsec_".
func ParseSecret(secret string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil {
		return nil, errors.New("is not base64")
	}
	if len(key) < minKey {
		return nil, fmt.Errorf("has a key of %d bytes, fewer than %d", len(key), minKey)
	}
	return key, nil
}

// Poster is an httppost.Client.
type Poster interface {
	Host() string
	Post(ctx context.Context, header http.Header, body []byte) error
}

// What the errors of a Poster may tell.
type (
	statusError interface {
		error
		Code() int
	}
	throttledError interface {
		error
		RetryAfter() time.Duration
	}
)

// Receiver is where events go.
type Receiver struct {
	Poster
	Key []byte
}

// Send implements Target.
func (to *Receiver) Send(ctx context.Context, records []Record) error {
	r := records[0]
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := to.Post(ctx, sign(to.Key, r.ID, time.Now(), r.Body), r.Body)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no response within %.0f s", timeout.Seconds())
	}
	return err
}

func sign(key []byte, id string, now time.Time, body []byte) http.Header {
	timestamp := strconv.FormatInt(now.Unix(), 10)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	return http.Header{
		"Webhook-Id": {id}, "Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {"v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}
}
