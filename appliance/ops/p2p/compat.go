package p2p

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"bellwether/controller/api"
)

// A PN of 0.2.0 runs on until it is restarted after the upgrade of its package. In place of the
// routes under /v1/pn it takes POST / with an operation.

// operations has the operation of each route, and the field that holds its request. Without a
// field the request's own fields stand beside "op".
var operations = map[string]struct{ op, field string }{
	string(domainRoute):      {"domain", ""},
	string(forgetRoute):      {"forget", ""},
	string(listRoute):        {"list", ""},
	string(passwordRoute):    {"add", ""},
	string(removeRoute):      {"remove", ""},
	string(getRoute):         {"get", ""},
	string(putRoute):         {"put", ""},
	string(keysRoute):        {"keys", "store"},
	string(probeRoute):       {"probe", "store"},
	string(writeAudioRoute):  {"write-audio", "store"},
	string(readAudioRoute):   {"read-audio", "store"},
	string(deleteAudioRoute): {"delete-audio", "store"},
	string(tokenRoute):       {"token", ""},
	string(trustRoute):       {"trust", ""},
	string(changeTrustRoute): {"change-trust", "trust"},
}

// lacksRoute reports whether a PN has refused a request because it is of an earlier version.
// One of 0.1.0 answers in plain text.
func lacksRoute(err error) bool {
	r, refused := errors.AsType[refusal](err)
	return refused && (r.code == api.Unsupported || r.code == "")
}

// operationOf returns the body of POST / for the request of a route.
func operationOf(path string, request any) map[string]json.RawMessage {
	o := operations[path]
	if o.field != "" {
		request = map[string]any{o.field: request}
	}
	var body map[string]json.RawMessage
	fields, _ := json.Marshal(request) // a request always encodes, and as an object
	_ = json.Unmarshal(fields, &body)
	body["op"], _ = json.Marshal(o.op)
	return body
}

// holdBackLargeBody has audio sent only when the PN reads it. One that lacks the route would close
// the connection meanwhile, and its answer could be lost (RFC 9110 §10.1.1).
func holdBackLargeBody(t *http.Transport, r *http.Request) {
	if r.ContentLength > 64<<10 {
		t.ExpectContinueTimeout = time.Minute
		r.Header.Set("Expect", "100-continue")
	}
}
