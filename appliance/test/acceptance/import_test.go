//go:build integration || soak

package acceptance

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

// importFile imports lines at the second node of the shared cluster.
func importFile(t *testing.T, lines []string, flags ...string) ran {
	t.Helper()
	args := []string{"subscriber", "import", "-", "--socket", sharedCluster(t).Node("n2").AdminSocket()}
	return bellwether(t, strings.Join(lines, "\r\n"), append(args, flags...)...)
}

func mustImport(t *testing.T, summary string, lines ...string) {
	t.Helper()
	if r := importFile(t, lines); r.code != 0 || r.out != summary+"\n" {
		t.Fatalf("got %+v, want %q", r, summary)
	}
}

func TestPhonesOfImportedFilesRegister(t *testing.T) {
	t.Parallel()
	n := sharedCluster(t).Node("n1")
	ha1 := func(user string) string { return digest.HA1(digest.MD5, user, domain, password) }
	mustImport(t, "3 subscribers added, 0 updated", "id;username;domain;password;ha1;ha1b",
		"1;kam1;"+domain+";"+password+";"+ha1("kam1")+";"+ha1("kam1@"+domain),
		"2;kam2;"+strings.ToUpper(domain)+";NULL;"+ha1("kam2")+";"+ha1("kam2@"+domain),
		"3;kam3;;;"+ha1("kam3")+";")
	mustImport(t, "2 subscribers added, 0 updated", "impi,ha1_md5", "kam4@"+domain+","+ha1("kam4"), "kam5@"+domain+","+ha1("kam5@"+domain))
	for _, name := range []string{"kam1", "kam1@" + domain, "kam2", "kam2@" + domain, "kam3", "kam4", "kam5@" + domain} {
		register(t, newPhone(t, n, api.ShortName(name), func(c *phone.Config) { c.IMPI = name }))
	}
}

//test:soak
func TestASecondImportKeepsTheSIMAndTheNumber(t *testing.T) {
	t.Parallel()
	n := sharedCluster(t).Node("n1")
	const imsi, number = "001010000004711", "491700004711"
	sim := newUSIM(imsi)
	mustImport(t, "1 subscriber added, 0 updated", "IMSI,ICCID,MSISDN,Ki,OPC", imsi+",8988211000000047110,"+number+","+sim.keys().K+","+sim.keys().OPc)
	mustImport(t, "0 subscribers added, 1 updated (1 password)", "impi,password", imsi+","+password)
	register(t, newPhone(t, n, imsi, sim.with("", nil)))
	register(t, newPhone(t, n, imsi, nil))
	if _, err := n.Admin.User(t.Context(), "tel:+"+number); err != nil {
		t.Errorf("the number is not registered: %v", err)
	}
}

//test:soak
func TestAnImportOfSeveralBatchesIsAllOrNothing(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	owner := subscribe(t, c, "batchowner", 1)[0]
	lines := []string{"username,impus,password"}
	for i := range 501 {
		lines = append(lines, fmt.Sprintf("batch%04d,,%s", i, password))
	}
	if r := importFile(t, append(lines, "batchlast,"+owner+"@"+domain+","+password)); r.code != 1 || !strings.Contains(r.err, "nothing was imported: line 503: ") {
		t.Errorf("with a taken identity: %+v", r)
	}
	if r := importFile(t, lines, "--dry-run"); r.code != 0 || !strings.Contains(r.out, "and 451 more\n501 subscribers added, 0 updated\n") {
		t.Errorf("dry run: %+v", r)
	}
	mustImport(t, "501 subscribers added, 0 updated", lines...)
	mustImport(t, "0 subscribers added, 0 updated, 501 unchanged", lines...)
}
