package api

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// maxAnswer bounds an answer that is read as a whole, in bytes.
const maxAnswer = 64 << 20

// Client calls the admin API of a node. It is safe for concurrent use.
type Client struct {
	socket string // or what else names the node to people
	http   *http.Client
	speaks bool   // for somebody else than the user of this process
	who    string // that one
	role   Role
}

// As returns a client that speaks for somebody who may do what a role may, and
// no more than c itself.
func (c *Client) As(who string, role Role) *Client {
	other := *c
	other.speaks, other.who, other.role = true, who, role
	return &other
}

// Access tells who the node takes the client for.
func (c *Client) Access(ctx context.Context) (Access, error) {
	return get[Access](ctx, c, PathAccess, nil)
}

// New returns a client of the node whose unix socket is at path.
// It connects when it is first used.
func New(path string) *Client {
	dialer := net.Dialer{Timeout: 5 * time.Second}
	return Over(path, func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "unix", path) })
}

// Over returns a client whose connections dial opens, to the node that errors
// call at. If dial fails with an *Error, that is what a call returns.
func Over(at string, dial func(context.Context) (net.Conn, error)) *Client {
	return &Client{
		socket: at,
		http: &http.Client{Transport: &http.Transport{
			DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
			DisableCompression: true,
			MaxIdleConns:       2,
			IdleConnTimeout:    30 * time.Second, // before the node closes it, which a request could cross
		}},
	}
}

// Close ends idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Status returns the state of the cluster.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return get[Status](ctx, c, PathStatus, nil)
}

// Version returns what the node runs.
func (c *Client) Version(ctx context.Context) (Version, error) {
	return get[Version](ctx, c, PathVersion, nil)
}

// Nodes returns all nodes, by name.
func (c *Client) Nodes(ctx context.Context) ([]Node, error) {
	return get[[]Node](ctx, c, PathNodes, nil)
}

// Workers returns all workers, by id.
func (c *Client) Workers(ctx context.Context) ([]Worker, error) {
	return get[[]Worker](ctx, c, PathWorkers, nil)
}

// Worker returns one worker.
func (c *Client) Worker(ctx context.Context, id string) (Worker, error) {
	return get[Worker](ctx, c, PathWorker, url.Values{"id": {id}})
}

// User returns a registered user by a public identity.
func (c *Client) User(ctx context.Context, identity string) (User, error) {
	return get[User](ctx, c, PathUser, url.Values{"identity": {identity}})
}

// Subscriber returns a subscriber by IMPI or public identity.
func (c *Client) Subscriber(ctx context.Context, name string) (Subscriber, error) {
	return get[Subscriber](ctx, c, PathSubscriber, url.Values{"impi": {name}})
}

// AddSubscriber stores a subscriber. Without replace, one of the same IMPI is a Conflict.
func (c *Client) AddSubscriber(ctx context.Context, s NewSubscriber, replace bool) error {
	_, err := c.PutSubscriber(ctx, s, replace)
	return err
}

// PutSubscriber is AddSubscriber with the warnings.
func (c *Client) PutSubscriber(ctx context.Context, s NewSubscriber, replace bool) (SubscriberResult, error) {
	body, err := json.Marshal(reveal(s))
	if err != nil {
		return SubscriberResult{}, fmt.Errorf("encode subscriber: %w", err)
	}
	q := url.Values{"impi": {s.IMPI}, "replace": {strconv.FormatBool(replace)}}
	resp, err := c.call(ctx, http.MethodPut, PathSubscriber, q, bytes.NewReader(body))
	if err != nil {
		return SubscriberResult{}, err
	}
	return decode[SubscriberResult](resp)
}

// revealed is a NewSubscriber as it is sent: its secrets are not hidden.
type revealed struct {
	NewSubscriber
	HA1      secrets `json:"ha1"`
	ShortHA1 secrets `json:"short_ha1,omitzero"`
	AKA      *keys   `json:"aka,omitempty"`
}

// secrets are Credentials, and keys AKA, without the methods that hide them.
type (
	secrets Credentials
	keys    AKA
)

func reveal(s NewSubscriber) revealed {
	return revealed{s, secrets(s.HA1), secrets(s.ShortHA1), (*keys)(s.AKA)}
}

// RemoveSubscriber deletes a subscriber.
func (c *Client) RemoveSubscriber(ctx context.Context, impi string) error {
	resp, err := c.call(ctx, http.MethodDelete, PathSubscriber, url.Values{"impi": {impi}}, nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// RemoveSubscribers deletes those of the subscribers that there are. If it fails
// some may be left.
func (c *Client) RemoveSubscribers(ctx context.Context, impis []string) error {
	body, err := json.Marshal(impis)
	if err != nil {
		return fmt.Errorf("encode subscribers: %w", err)
	}
	resp, err := c.call(ctx, http.MethodDelete, PathSubscribers, nil, bytes.NewReader(body))
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// ImportSubscribers stores all of them or, if one is refused, none.
// Those whose IMPI exists are replaced.
func (c *Client) ImportSubscribers(ctx context.Context, all []NewSubscriber) (ImportResult, error) {
	body, w := io.Pipe()
	go func() {
		enc := json.NewEncoder(w)
		for _, s := range all {
			if err := enc.Encode(reveal(s)); err != nil {
				break // the reader is gone, and says why
			}
		}
		w.Close()
	}()
	defer body.Close()
	resp, err := c.call(ctx, http.MethodPost, PathImport, nil, body)
	if err != nil {
		return ImportResult{}, err
	}
	return decode[ImportResult](resp)
}

// ExportSubscribers calls fn for every subscriber, ordered by IMPI, as they were at one moment.
func (c *Client) ExportSubscribers(ctx context.Context, fn func(Subscriber) error) error {
	return stream(ctx, c, PathExport, fn)
}

// Bans returns what is banned and allowed.
func (c *Client) Bans(ctx context.Context) (BanList, error) {
	return get[BanList](ctx, c, PathBans, nil)
}

// AddBan stores a ban or an allowance and returns it.
func (c *Client) AddBan(ctx context.Context, b NewBan) (Ban, error) {
	return post[Ban](ctx, c, http.MethodPut, PathBans, b)
}

// RemoveBan ends the ban or the allowance of exactly that prefix, and what nodes
// banned within it by themselves.
func (c *Client) RemoveBan(ctx context.Context, p netip.Prefix) (Unban, error) {
	resp, err := c.call(ctx, http.MethodDelete, PathBans, url.Values{"prefix": {p.String()}}, nil)
	if err != nil {
		return Unban{}, err
	}
	return decode[Unban](resp)
}

// Profile returns a profile of a process of the node.
func (c *Client) Profile(ctx context.Context, q ProfileQuery) (Profile, error) {
	return get[Profile](ctx, c, PathProfile, url.Values{"process": {q.Process}, "kind": {q.Kind}, "for": {q.For.String()}})
}

// Reload makes the node read its configuration again.
func (c *Client) Reload(ctx context.Context) (Reload, error) {
	resp, err := c.call(ctx, http.MethodPost, PathReload, nil, nil)
	if err != nil {
		return Reload{}, err
	}
	return decode[Reload](resp)
}

// Plan returns what a change would do, and does nothing.
func (c *Client) Plan(ctx context.Context, r PlanRequest) (Plan, error) {
	return post[Plan](ctx, c, http.MethodPost, PathPlan, r)
}

// Backup has the node write a backup into a new file on its machine.
func (c *Client) Backup(ctx context.Context, file string) (Backup, error) {
	return post[Backup](ctx, c, http.MethodPost, PathBackup, BackupRequest{File: file})
}

// Audit returns what was done to the cluster since a time; the zero time: all
// that is kept.
func (c *Client) Audit(ctx context.Context, since time.Time) (AuditLog, error) {
	q := url.Values{}
	if !since.IsZero() {
		q.Set("since", since.Format(time.RFC3339Nano))
	}
	return get[AuditLog](ctx, c, PathAudit, q)
}

// Settings returns the settings of the cluster, by name.
func (c *Client) Settings(ctx context.Context) ([]Setting, error) {
	return get[[]Setting](ctx, c, PathSettings, nil)
}

// Set gives a setting a value; an empty one is its default. It returns what is
// in force then.
func (c *Client) Set(ctx context.Context, name, value string) (Setting, error) {
	return c.TrySetting(ctx, name, value, 0)
}

// TrySetting is Set of a value that the cluster takes back by itself unless it is
// confirmed within a time, rounded up to seconds, from MinConfirm to MaxConfirm.
// Until then any other change of the setting is a Conflict.
func (c *Client) TrySetting(ctx context.Context, name, value string, within time.Duration) (Setting, error) {
	return c.trySetting(ctx, Setting{Name: name, Value: value}, within)
}

// ChangeSetting is TrySetting of one that somebody has seen: if it has another value by
// now, that is a Conflict.
func (c *Client) ChangeSetting(ctx context.Context, seen Setting, value string, within time.Duration) (Setting, error) {
	return c.trySetting(ctx, Setting{Name: seen.Name, Value: value, Was: &seen.Value}, within)
}

func (c *Client) trySetting(ctx context.Context, s Setting, within time.Duration) (Setting, error) {
	s.ConfirmWithin = int((within + time.Second - 1) / time.Second)
	return post[Setting](ctx, c, http.MethodPut, PathSettings, s)
}

// ConfirmSetting lets a value that is tried stay. With until, that of its Trial, it
// is a Conflict if another value is tried by now.
func (c *Client) ConfirmSetting(ctx context.Context, name string, until time.Time) (Setting, error) {
	return c.endTrial(ctx, PathConfirm, name, until)
}

// RollBackSetting takes a value that is tried back at once; until is as in
// ConfirmSetting.
func (c *Client) RollBackSetting(ctx context.Context, name string, until time.Time) (Setting, error) {
	return c.endTrial(ctx, PathRollBack, name, until)
}

func (c *Client) endTrial(ctx context.Context, path, name string, until time.Time) (Setting, error) {
	q := url.Values{"name": {name}}
	if !until.IsZero() {
		q.Set("until", until.Format(time.RFC3339Nano))
	}
	resp, err := c.call(ctx, http.MethodPost, path, q, nil)
	if err != nil {
		return Setting{}, err
	}
	return decode[Setting](resp)
}

// Acknowledge says that somebody knows of an alarm, or takes that back.
func (c *Client) Acknowledge(ctx context.Context, key string, known bool) error {
	method := http.MethodPut
	if !known {
		method = http.MethodDelete
	}
	resp, err := c.call(ctx, method, PathAlarm, url.Values{"key": {key}}, nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// Watch calls fn for every event until ctx ends, fn fails or the node goes away.
func (c *Client) Watch(ctx context.Context, fn func(Event) error) error {
	return stream(ctx, c, PathWatch, fn)
}

func get[T any](ctx context.Context, c *Client, path string, q url.Values) (T, error) {
	resp, err := c.call(ctx, http.MethodGet, path, q, nil)
	if err != nil {
		var none T
		return none, err
	}
	return decode[T](resp)
}

// post sends v and reads a T.
func post[T any](ctx context.Context, c *Client, method, path string, v any) (T, error) {
	var none T
	body, err := json.Marshal(v)
	if err != nil {
		return none, fmt.Errorf("encode the request: %w", err)
	}
	resp, err := c.call(ctx, method, path, nil, bytes.NewReader(body))
	if err != nil {
		return none, err
	}
	return decode[T](resp)
}

func decode[T any](resp *http.Response) (T, error) { return decodeUpTo[T](resp, maxAnswer) }

func decodeUpTo[T any](resp *http.Response, limit int64) (T, error) {
	defer resp.Body.Close()
	var v T
	if err := json.NewDecoder(io.LimitReader(resp.Body, limit)).Decode(&v); err != nil {
		return v, fmt.Errorf("read the node's answer: %w", err)
	}
	return v, nil
}

func stream[T any](ctx context.Context, c *Client, path string, fn func(T) error) error {
	resp, err := c.call(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return err
	}
	return lines(ctx, resp, fn)
}

// lines calls fn for every line of an answer.
func lines[T any](ctx context.Context, resp *http.Response, fn func(T) error) error {
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var v T
		if err := json.Unmarshal(lines.Bytes(), &v); err != nil {
			return fmt.Errorf("read the node's answer: %w", err)
		}
		if err := fn(v); err != nil {
			return err
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case lines.Err() != nil:
		return broken()
	}
	return nil
}

func broken() error {
	return &Error{Code: Unreachable, Message: "the connection to the node was lost", WhatToDo: "check that the node is running, then try again"}
}

// call sends a request and returns its response if the status is 2xx.
func (c *Client) call(ctx context.Context, method, path string, q url.Values, body io.Reader) (*http.Response, error) {
	u := url.URL{Scheme: "http", Host: "node", Path: path, RawQuery: q.Encode()}
	req, err := http.NewRequestWithContext(ctx, method, u.String(), body)
	if err != nil {
		return nil, fmt.Errorf("ask the node: %w", err)
	}
	if c.speaks {
		req.Header.Set(HeaderWho, c.who)
		req.Header.Set(HeaderRole, string(c.role))
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	var e Error
	if json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&e) != nil || e.Code == "" {
		return nil, Errorf(Internal, "the node answered %s", resp.Status).Advise("check that " + c.socket + " is the socket of a bellwether node")
	}
	return nil, &e
}

func (c *Client) unreachable(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("ask the node: %w", ctx.Err())
	}
	if of := new(Error); errors.As(err, &of) {
		return of
	}
	e := &Error{Code: Unreachable, WhatToDo: "start it (systemctl start bellwether after bellwether setup, else bellwether node -c FILE), or name its socket with --socket"}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		e.Message = "no node is running here: there is no " + c.socket
	case errors.Is(err, syscall.ECONNREFUSED):
		e.Message = "no node is running here: nothing listens at " + c.socket
		e.WhatToDo = "try again if it has just hung or crashed; otherwise " + e.WhatToDo
	case errors.Is(err, fs.ErrPermission):
		e.Message = "permission denied for " + c.socket
		e.WhatToDo = "run this as " + allowed(c.socket)
	default:
		e.Message = fmt.Sprintf("the node does not answer at %s: %v", c.socket, errors.Unwrap(err))
		e.WhatToDo = "check that the node is running, then try again"
	}
	return e
}

// allowed says who may use a socket that the caller may not use.
func allowed(socket string) string {
	const write, enter = 0o020, 0o010
	info, err := os.Stat(socket)
	need := fs.FileMode(write)
	if err != nil { // then its directory is what keeps us out
		info, err = os.Stat(filepath.Dir(socket))
		need = enter
	}
	if err != nil {
		return "root"
	}
	owner := info.Sys().(*syscall.Stat_t)
	return users(owner.Uid, owner.Gid, info.Mode()&need != 0)
}

// users names those who may use what belongs to a user and a group.
func users(uid, gid uint32, group bool) string {
	who := "root"
	if u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil && uid != 0 {
		who += ", as " + u.Username
	}
	if g, err := user.LookupGroupId(strconv.FormatUint(uint64(gid), 10)); err == nil && gid != 0 && group {
		who += ", or as a member of the group " + g.Name
	}
	return who
}
