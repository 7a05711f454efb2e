package monitor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
	"bellwether/cscf/report/storage"
)

func TestWhatTheVoicemailStorageRaisesAndPages(t *testing.T) {
	type commands = []state.Command
	node := func(n string) state.Command {
		return state.Command{PutNode: &state.Node{Name: "n" + n, Service: netip.MustParseAddr("192.0.2." + n)}}
	}
	worker := func(n string) state.Command {
		return state.Command{PutWorker: &state.Worker{ID: "v" + n, Kind: state.Voicemail, Node: "n" + n}}
	}
	single := commands{node("1"), worker("1")}
	lone := slices.Concat(single, commands{node("2")})
	paired := slices.Concat(lone, commands{worker("2"), {SetPartner: &state.SetPartner{Worker: "v1", Partner: "v2"}}})
	synced := slices.Concat(paired, commands{{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "v2", Synced: true}}})
	drained := slices.Concat(paired, commands{{SetMode: &state.SetMode{Worker: "v2", Mode: state.Drained}}})
	for _, tt := range []struct {
		name                  string
		state                 commands
		use                   storage.Usage
		others, raised, pages string
	}{
		{"a single node has room", single, storage.Usage{Bytes: 79}, "", "", ""},
		{"the store fills", synced, storage.Usage{Bytes: 80}, "", "storage_low", "storage_low"},
		{"it is full", synced, storage.Usage{Bytes: 100}, "", "storage_full", "storage_full"},
		{"the disk is full", single, storage.Usage{Bytes: 100, ByDisk: true}, "disk_full:n1", "storage_full", "disk_full:n1"},
		{"there is one voicemail worker", lone, storage.Usage{}, "no_standby:v1", "one_copy", "one_copy"},
		{"the standby is out of sync", paired, storage.Usage{}, "out_of_sync:v1", "one_copy", "out_of_sync:v1"},
		{"its node is down", paired, storage.Usage{Missing: 1}, "node_down:n2 out_of_sync:v1", "one_copy audio_missing", "node_down:n2"},
		{"it is drained", drained, storage.Usage{}, "out_of_sync:v1", "one_copy", ""},
		{"a new standby is being filled", synced, storage.Usage{Uncopied: 9}, "", "", ""},
		{"it refuses the files", synced, storage.Usage{Uncopied: 9, Error: "denied"}, "", "one_copy", "one_copy"},
		{"for lack of space", synced, storage.Usage{Uncopied: 9, Error: "full"}, "disk_low:n2", "one_copy", "disk_low:n2"},
		{"audio is lost during maintenance", drained, storage.Usage{Lost: 1}, "", "one_copy audio_lost", "audio_lost"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st, results := state.New().Apply(1, tt.state)
			for _, r := range results {
				if r.Err != nil {
					t.Fatal(r.Err)
				}
			}
			unsuppressed := func(alarms []api.Alarm) string {
				var codes []string
				for _, a := range alarms {
					if !a.Suppressed {
						codes = append(codes, strings.TrimPrefix(a.Code, "voicemail_"))
					}
				}
				return strings.Join(codes, " ")
			}
			var v voicemailStorage
			now := time.Now()
			tt.use.Bytes, tt.use.Limit, tt.use.Copies = max(1, tt.use.Bytes), 100, 1
			alarms := v.alarms(st, hub.Picture{Loads: map[uint32]rpc.GroupLoad{1: {Storage: &tt.use}}}, now)
			if got, later := unsuppressed(alarms), unsuppressed(v.alarms(st, hub.Picture{}, now.Add(time.Second))); got != tt.raised || later != got {
				t.Errorf("raised %q, and during a failover %q; want %q", got, later, tt.raised)
			}
			for code := range strings.FieldsSeq(tt.others) {
				alarms = append(alarms, api.Alarm{Code: code, Node: "n" + code[len(code)-1:]})
			}
			if got := unsuppressed(cause.Correlate(alarms, cause.Facts{Now: now, State: st})); got != tt.pages {
				t.Errorf("paged for %q, want %q", got, tt.pages)
			}
		})
	}
}
