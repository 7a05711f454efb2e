package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/trust/access"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

func withPassword(hash string, barred bool) state.Command {
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
		IMPI: "alice@x", Realm: "x", HA1: state.HA1{"MD5": strings.Repeat(hash, 16)}, Identities: []state.Identity{{URI: "sip:alice@x", Barred: barred}},
	}}}}
}

func withSIM(key byte) state.Command {
	k := append(make(state.Secret, 15), key)
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
		IMPI: "sim@x", AKA: &state.AKA{K: k, OPc: k}, Identities: []state.Identity{{URI: "sip:sim@x"}},
	}}}}
}

func withClass(class string) state.Command {
	return state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "alice@x", Class: class}}}
}

func granted(certificate string) state.Command {
	return access.Put(api.Grant{Name: "leaver", Role: api.Administrator, Certificate: certificate})
}

func trusted(peers string) state.Command {
	return state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: peers}}
}

// admitted lists the credentials that a state accepts.
func admitted(st *state.State) string {
	var all []string
	if sub, _ := st.Subscriber("alice@x"); sub.Lockout() == state.LacksPassword {
		all = append(all, "no password")
	} else if !sub.Identities[0].Barred {
		all = append(all, fmt.Sprintf("password %.2s", sub.HA1["MD5"]))
	}
	if services, _ := st.MMTel("alice@x"); services.ForwardAlways != "" {
		all = append(all, "forwarding")
	}
	if st.Caller("alice@x").Class == state.ClassInternational {
		all = append(all, "abroad")
	}
	if sub, _ := st.Subscriber("sim@x"); sub.Lockout() == state.LacksSIM {
		all = append(all, "no SIM")
	} else if sub.AKA != nil {
		all = append(all, fmt.Sprint("SIM ", sub.AKA.K[15]))
	}
	if g, ok := access.GrantOf(st, "leaver"); ok && !g.Suspended {
		all = append(all, "file "+g.Certificate)
	}
	if st.Membership().Revoked["n2"] == 0 {
		all = append(all, "node n2")
	}
	return strings.Join(all, ", ")
}

// commit makes audited changes, and gives the node a log that has them.
func (o *office) commit(cmds ...state.Command) {
	pass(time.Second)
	o.st = apply(o.st, append(cmds, state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{At: time.Now().UnixMilli(), Who: "root", What: "change"}}})...)
	dir := filepath.Join(o.Config.Node.DataDir, "raft")
	must(o.t, os.RemoveAll(dir))
	_, err := consensus.Restore(dir, "n1", []string{"n1"}, o.st)
	must(o.t, err)
}

//test:long -run ^(removed_user|revoked_file)$/^once$
func TestARestoreBringsBackNothingThatWasRevoked(t *testing.T) {
	members := membership.Initial([]state.Member{{Name: "n1", Addr: "10.0.0.1:7400"}, {Name: "n2", Addr: "10.0.0.2:7400"}, {Name: "n3", Addr: "10.0.0.3:7400"}})
	replaced, err := membership.Replace("n2", time.Unix(1000, 0)).Apply(members)
	must(t, err)
	remove := state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "alice@x"}}
	const saved = "password 0a, forwarding, abroad, SIM 1, file first, node n2"
	for name, tt := range map[string]struct {
		change []state.Command
		want   string
	}{
		"nothing":       {nil, saved},
		"new password":  {[]state.Command{withPassword("0b", false), state.MMTel{IMPI: "alice@x"}.Put()}, "password 0b, abroad, SIM 1, file first, node n2"},
		"barred user":   {[]state.Command{withPassword("0a", true)}, "forwarding, abroad, SIM 1, file first, node n2"},
		"removed user":  {[]state.Command{remove}, "no password, abroad, SIM 1, file first, node n2"},
		"next holder":   {[]state.Command{remove, withPassword("0c", false)}, "no password, abroad, SIM 1, file first, node n2"},
		"lower class":   {[]state.Command{withClass(state.ClassInternal)}, "password 0a, forwarding, SIM 1, file first, node n2"},
		"new SIM":       {[]state.Command{withSIM(2)}, "password 0a, forwarding, abroad, SIM 2, file first, node n2"},
		"removed SIM":   {[]state.Command{{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "sim@x"}}}, "password 0a, forwarding, abroad, no SIM, file first, node n2"},
		"revoked file":  {[]state.Command{access.Revoke("leaver")}, "password 0a, forwarding, abroad, SIM 1, node n2"},
		"new file":      {[]state.Command{granted("second")}, "password 0a, forwarding, abroad, SIM 1, file second, node n2"},
		"removed peer":  {[]state.Command{trusted("192.0.2.1")}, saved},
		"replaced node": {[]state.Command{{PutMembership: &replaced}}, "password 0a, forwarding, abroad, SIM 1, file first"},
	} {
		for _, way := range []string{"once", "twice", "after an earlier backup", "between two restores", "with old credentials", "on a new machine"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					o, want := emptyOffice(t), tt.want
					o.commit(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}, withPassword("09", false))
					if way == "between two restores" {
						o.commit(withSIM(1), granted("first"), withClass(state.ClassInternational), trusted("192.0.2.1 192.0.2.16/28"))
					}
					earlier := opened(t, o.backUp())
					o.commit(withPassword("0a", false), withSIM(1), granted("first"), trusted("192.0.2.1 192.0.2.16/28"),
						withClass(state.ClassInternational), state.MMTel{IMPI: "alice@x", ForwardAlways: "+33199001234"}.Put())
					b := opened(t, o.backUp())
					to := o.target()
					to.Members = members
					if way == "between two restores" {
						pass(time.Second)
						_, err := earlier.Restore(t.Context(), to)
						must(t, err)
						pass(time.Second)
						o.st = to.survey("raft")
					}
					o.commit(tt.change...)
					const savedPeers = "[192.0.2.1/32 192.0.2.16/28]"
					backups, peers := []Backup{b}, savedPeers
					if name == "removed peer" {
						peers = "[192.0.2.1/32]"
					}
					switch way {
					case "twice":
						backups = []Backup{b, b}
					case "after an earlier backup":
						backups = []Backup{earlier, b}
					case "with old credentials":
						backups[0].OldCredentials, want, peers = true, saved, savedPeers
					case "on a new machine":
						o, want, peers = emptyOffice(t), "password 0a, forwarding, abroad, SIM 1, node n2", savedPeers
					}
					to = o.target()
					to.Members = members
					for _, b := range backups {
						pass(time.Second)
						_, err := b.Restore(t.Context(), to)
						must(t, err)
					}
					pass(time.Second)
					st := to.survey("raft")
					if got := fmt.Sprint(st.TrustedPeers()); got != peers {
						t.Errorf("the restored cluster trusts %s, want %s", got, peers)
					}
					if got := admitted(st); got != want || st.HolderOfIMPI("alice@x") != b.State.HolderOfIMPI("alice@x") {
						t.Errorf("the restored cluster admits %q, want %q and the backup's holder", got, want)
					}
				})
			})
		}
	}
}

func TestRestoredConsoleKeysAreKeptAsComments(t *testing.T) {
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA leaver"
	if got := string(commentedOut([]byte(key))); !strings.HasSuffix(got, "\n# "+key) {
		t.Errorf("got %q", got)
	}
}
