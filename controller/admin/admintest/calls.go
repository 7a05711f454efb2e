package admintest

import "bellwether/controller/api"

// Calls lists every call of the API with the least role that it takes, and with a
// body that has it do something, where it needs one.
var Calls = []struct {
	Role api.Role
	Call string // method and target
	Body string
}{
	{api.Viewer, "GET /v1/access", ""},
	{api.Viewer, "GET /v1/status", ""},
	{api.Viewer, "GET /v1/version", ""},
	{api.Viewer, "GET /v1/nodes", ""},
	{api.Viewer, "GET /v1/workers", ""},
	{api.Viewer, "GET /v1/worker?id=p1", ""},
	{api.Viewer, "GET /v1/users", ""},
	{api.Viewer, "GET /v1/user?identity=tel:%2B491", ""},
	{api.Viewer, "GET /v1/calls", ""},
	{api.Viewer, "GET /v1/call-records", ""},
	{api.Viewer, "GET /v1/subscribers", ""},
	{api.Viewer, "GET /v1/subscriber?impi=x", ""},
	{api.Viewer, "GET /v1/bans", ""},
	{api.Viewer, "GET /v1/audit", ""},
	{api.Viewer, "GET /v1/settings", ""},
	{api.Viewer, "GET /v1/watch", ""},
	{api.Viewer, "GET /v1/grants", ""},
	{api.Viewer, "GET /v1/webcall/status", ""},
	{api.Viewer, "GET /v1/webcall/groups", ""},
	{api.Viewer, "GET /v1/webcall/group?name=x", ""},
	{api.Viewer, "POST /v1/plan", `{"kind":"worker remove","target":"p1"}`},
	{api.Operator, "GET /v1/trace?user=x", ""},
	{api.Operator, "POST /v1/plan/run", `{"request":{"kind":"worker failover","target":"p1"}}`},
	{api.Operator, "PUT /v1/bans", `{"prefix":"192.0.2.0/24"}`},
	{api.Operator, "DELETE /v1/bans?prefix=192.0.2.0/24", ""},
	{api.Operator, "PUT /v1/alarm?key=x", ""},
	{api.Operator, "DELETE /v1/alarm?key=x", ""},
	{api.Administrator, "PUT /v1/subscriber?impi=x", "{}"},
	{api.Administrator, "DELETE /v1/subscriber?impi=x", ""},
	{api.Administrator, "DELETE /v1/subscribers", "[]"},
	{api.Administrator, "POST /v1/import", ""},
	{api.Administrator, "POST /v1/import/merge", ""},
	{api.Administrator, "GET /v1/export", ""},
	{api.Administrator, "PUT /v1/settings", `{"name":"x","value":"y"}`},
	{api.Administrator, "POST /v1/settings/confirm?name=x", ""},
	{api.Administrator, "POST /v1/settings/rollback?name=x", ""},
	{api.Administrator, "PUT /v1/grants", `{"name":"eve","role":"administrator"}`},
	{api.Administrator, "DELETE /v1/grants?name=eve", ""},
	{api.Operator, "DELETE /v1/webcall/call?call_id=x", ""},
	{api.Administrator, "PUT /v1/webcall/group", `{"name":"x","agents":["sip:1001@pbx.example.org"]}`},
	{api.Administrator, "DELETE /v1/webcall/group?name=x", ""},
	{api.Administrator, "POST /v1/backup", "{}"},
	{api.Administrator, "POST /v1/upgrade", "{}"},
	{api.Administrator, "POST /v1/reload", ""},
	{api.Administrator, "GET /v1/profile?process=front&kind=heap&for=1s", ""},
}
