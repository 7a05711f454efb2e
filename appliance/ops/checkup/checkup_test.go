package checkup

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/machine/diskspace"
)

func TestEachFailureSaysWhatToDo(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	at := func(address any) string {
		return fmt.Sprintf("node: {name: n1, data_dir: %s, run_dir: /run/absent}\ncluster: {address: %s, controllers: [{name: n1, address: %[2]s}]}\n"+
			"sip: {domain: ims.test, address: 127.0.0.1}\n", t.TempDir(), address)
	}
	for _, tt := range []struct{ name, config, what, do string }{
		{"there is no file", "", "config", "bellwether setup"},
		{"it is half written", "node: {na", "config", "indentation"},
		{"a port is taken", at(taken.Addr()), "ports", "stop the process that uses it"},
		{"the node has not joined", at(taken.Addr()), "certificate", "bellwether cluster"},
		{"the address is another machine's", at("203.0.113.9:7400"), "addresses", "cluster.address"},
		{"the metrics port is taken", at("127.0.0.1:1") + "metrics: {listen: " + taken.Addr().String() + "}\n", "ports", "ss -lnptu"},
		{"the balancer's port is taken", at("127.0.0.1:1") + fmt.Sprintf("workers: [{id: w1, kind: webcall}]\nwebcall: {balancer_port: %d}\n", taken.Addr().(*net.TCPAddr).Port), "ports", "ss -lnptu"},
		{"the metrics address is another machine's", at(taken.Addr()) + "metrics: {listen: 203.0.113.9:9090}\n", "addresses", "metrics.listen"},
		{"the certificate for phones is not there", at(taken.Addr()) + "tls: {certificate: /absent, key: /absent}\n", "tls", "replace the files"},
	} {
		file := filepath.Join(t.TempDir(), "bellwether.yaml")
		if tt.config != "" {
			if err := os.WriteFile(file, []byte(tt.config), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		all := All(file)
		if !slices.ContainsFunc(all, func(f Finding) bool { return f.What == tt.what && f.Result == Failed && strings.Contains(f.Do, tt.do) }) {
			t.Errorf("%s: %q", tt.name, all)
		}
	}
}

func TestFreeSpaceIsJudgedAsByTheAlarms(t *testing.T) {
	const mb = 1 << 20
	for _, tt := range []struct {
		name  string
		usage diskspace.Usage
		want  Result
	}{
		{"a small disk is half empty", diskspace.Usage{Bytes: 1000 * mb, FreeBytes: 500 * mb}, OK},
		{"a usual one has less than 1 GiB", diskspace.Usage{Bytes: 20_000 * mb, FreeBytes: 1000 * mb}, Warning},
		{"a large one has less than 0.5 %", diskspace.Usage{Bytes: 1_000_000 * mb, FreeBytes: 2000 * mb}, Warning},
		{"no byte is left", diskspace.Usage{Bytes: 1000 * mb}, Failed},
		{"no inode is left", diskspace.Usage{Bytes: 20_000 * mb, FreeBytes: 9000 * mb, Inodes: 1000}, Failed},
	} {
		if got := space("/data", tt.usage); got.Result != tt.want || !strings.Contains(got.Text, tt.usage.String()) {
			t.Errorf("%s: got %s, %q, want %s", tt.name, got.Result, got, tt.want)
		}
	}
}
