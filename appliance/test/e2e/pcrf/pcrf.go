// Package pcrf runs NextEPC's PCRF, the ancestor of Open5GS's, with its MongoDB, and plays the
// packet gateway on Gx.
//
// It carries no packets: a test sees the rules that the PCRF installs. The programs are in
// PCRF_ROOT, which packaging/pcrf.sh prints. They use fixed ports, so the test needs a network
// namespace of its own. Any failure ends the test.
package pcrf

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/process"
)

// Host is the PCRF's Origin-Host.
const Host = "pcrf.localdomain"

const (
	realm       = "localdomain"
	gatewayHost = "pgw.localdomain"
	timeout     = time.Minute // guards against hangs
)

// The IMSIs of the subscribers.
const (
	WithVoice    = "001010000000001"
	WithoutVoice = "001010000000002" // has no PCC rule for QCI 1
)

const provision = `
import sys, bson, pymongo
rate = {"downlink": bson.Int64(128), "uplink": bson.Int64(128)}
arp = {"priority_level": 1, "pre_emption_capability": 1, "pre_emption_vulnerability": 1}
voice = {"flow": [], "qos": {"qci": 1, "arp": arp, "mbr": rate, "gbr": rate}}
for imsi, rules in (sys.argv[1], [voice]), (sys.argv[2], []):
    pdn = {"apn": "ims", "type": 2, "ambr": rate, "qos": {"qci": 5, "arp": arp}, "pcc_rule": rules}
    pymongo.MongoClient("127.0.0.1").nextepc.subscribers.insert_one({"imsi": imsi, "ambr": rate, "pdn": [pdn]})
`

// Start runs a PCRF at port 3868 of an address until the end of the test, for the nodes with
// these Origin-Hosts.
func Start(t *testing.T, dir string, addr netip.Addr, nodes ...string) *Gateway {
	root := os.Getenv("PCRF_ROOT")
	if root == "" {
		t.Fatal("PCRF_ROOT is not set; run make interop")
	}
	o := process.Options{Name: "mongod", Dir: dir}
	mongod := o.Start(t, o.Command(root+"/mongodb/bin/mongod", "--dbpath", dir, "--logpath", dir+"/mongod.log",
		"--bind_ip", "127.0.0.1", "--nounixsocket", "--wiredTigerCacheSizeGB", "0.25"))
	_ = mongod.Dial(t, timeout, "127.0.0.1:27017").Close()
	if out, err := exec.Command("env", "PYTHONPATH="+root+"/usr/lib/python3/dist-packages", "/usr/bin/python3", "-c", provision, WithVoice, WithoutVoice).CombinedOutput(); err != nil {
		t.Fatalf("add the subscribers: %v\n%s", err, out)
	}

	conf := fmt.Sprintf(`Identity = %q; Realm = %q; No_SCTP; ListenOn = "%v"; SecPort = 0;`+"\n", Host, realm, addr)
	for _, name := range []string{"rfc5777", "mip6i", "nasreq", "nas_mipv6", "dcca", "dcca_3gpp"} {
		conf += fmt.Sprintf("LoadExtension = \"%s/usr/lib/nextepc/freeDiameter/dict_%s.so\";\n", root, name)
	}
	for _, host := range append([]string{gatewayHost}, nodes...) { // the PCRF's own attempts go to a closed port
		conf += fmt.Sprintf("ConnectPeer = %q { ConnectTo = \"%v\"; Port = 3869; No_TLS; };\n", host, addr)
	}
	process.Files{
		"diameter.conf": conf,
		"pcrf.conf":     fmt.Sprintf("db_uri: mongodb://127.0.0.1/nextepc\nlogger:\n  file: %[1]s/pcrf.log\nparameter:\npcrf:\n  freeDiameter: %[1]s/diameter.conf\n", dir),
	}.Write(t, dir)
	libraries, _ := filepath.Glob(root + "/usr/lib/*")
	o.Name = "nextepc-pcrfd"
	pcrf := o.Start(t, o.Command("env", "LD_LIBRARY_PATH="+strings.Join(libraries, ":"), root+"/usr/bin/nextepc-pcrfd", "-f", dir+"/pcrf.conf", "-p", dir+"/pcrf.pid"))
	return connect(t, pcrf.Dial(t, timeout, netip.AddrPortFrom(addr, 3868).String()), addr)
}
