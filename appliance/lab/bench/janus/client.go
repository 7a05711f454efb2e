package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

type object = map[string]any

// reply is a response or an event of Janus's API.
type reply struct {
	Janus      string
	Error      struct{ Reason string }
	Data       struct{ ID uint64 }
	PluginData struct {
		Data struct {
			Error  string
			Result struct{ Event, Reason string }
		}
	}
	JSEP struct{ SDP string }
}

// session is the connection of one page. After an error it sends nothing.
type session struct {
	ws         *websocket.Conn
	id, handle uint64
	err        error
}

// ask sends a request, and waits for a reply or a plugin's event of the name want.
func (s *session) ask(ctx context.Context, request object, want string) (r reply) {
	if s.err != nil {
		return r
	}
	request["transaction"] = rand.Text()
	if s.id != 0 {
		request["session_id"] = s.id
	}
	if s.handle != 0 {
		request["handle_id"] = s.handle
	}
	text, _ := json.Marshal(request) // wsjson.Write would add a newline, which Janus refuses
	for s.err = s.ws.Write(ctx, websocket.MessageText, text); s.err == nil; {
		r = reply{}
		s.err = wsjson.Read(ctx, s.ws, &r)
		switch plugin := r.PluginData.Data; {
		case r.Janus == want || plugin.Result.Event == want:
			return r
		case r.Janus == "error" || plugin.Error != "" || plugin.Result.Event == "hangup":
			s.err = fmt.Errorf("wait for %s: %s", want, r.Error.Reason+plugin.Error+plugin.Result.Reason)
		}
	}
	return r
}

// call has the SIP plugin call a URI as a guest.
func call(ctx context.Context, from, to, offer string) (answer string, hangUp func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, "ws://"+apiAddress, &websocket.DialOptions{Subprotocols: []string{"janus-protocol"}})
	if err != nil {
		return "", nil, err
	}
	hangUp = func() { _ = ws.CloseNow() }
	s := session{ws: ws}
	s.id = s.ask(ctx, object{"janus": "create"}, "success").Data.ID
	s.handle = s.ask(ctx, object{"janus": "attach", "plugin": "janus.plugin.sip"}, "success").Data.ID
	s.ask(ctx, object{"janus": "message", "body": object{"request": "register", "type": "guest", "username": from}}, "registered")
	accepted := s.ask(ctx, object{"janus": "message", "body": object{"request": "call", "uri": to}, "jsep": object{"type": "offer", "sdp": offer}}, "accepted")
	s.ask(ctx, object{"janus": "trickle", "candidate": object{"completed": true}}, "ack")
	if s.err != nil {
		hangUp()
		return "", nil, s.err
	}
	return accepted.JSEP.SDP, hangUp, nil
}
