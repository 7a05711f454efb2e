package config

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
)

const blockStyle = `node:
  name: n1
  data_dir: /srv/bw
cluster:
  address: 10.0.0.1:7400
  controllers:
    - name: n1
      address: 10.0.0.1:7400
sip:
  domain: example.test
  address: 10.0.0.1
  digest_without_qop: true
  without_ims_headers: false
tls:
  certificate: built-in
alarms:
  syslog: local
log:
  level: warn
  format: json
`

func edited(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(blockStyle) }

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestOrdinaryVariantsOfAFileMeanTheSame(t *testing.T) {
	want, err := Parse("f", []byte(blockStyle))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"yes and no":                 edited("true", "yes", "false", "No"),
		"on and off":                 edited("true", "ON", "false", "off"),
		"one and zero":               edited("true", "1", "false", "0"),
		"keywords in capitals":       edited("warn", "WARNING", "json", "JSON", "built-in", "Built-In", "local", "Local"),
		"a fully qualified domain":   edited("example.test", "example.test."),
		"sections without keys":      blockStyle + "metrics:\n  # listen: 127.0.0.1:9091\nflood: ~\nworkers:\ncdr:\n",
		"a comment after a quote":    edited("json", `"json"# or text`),
		"a code fence":               "```yaml\n" + blockStyle + "```\n",
		"a final document marker":    "---\n" + blockStyle + "---\n",
		"no-break spaces":            edited(" ", "\u00a0"),
		"old Mac line ends":          edited("\n", "\r"),
		"UTF-8 as Notepad saves it":  "\ufeff```\r\n" + edited("\n", "\r\n") + "```",
		"UTF-16 as PowerShell saves": inUTF16(binary.LittleEndian, "# Büro\r\n"+edited("\n", "\r\n", ": ", ":\u00a0")),
		"UTF-16 big-endian":          inUTF16(binary.BigEndian, blockStyle),
	} {
		got, err := Parse("f", []byte(text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if d := cmp.Diff(got, want, comparers); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestATLSSectionWithoutKeysMeansNoTLS(t *testing.T) {
	c, err := Parse("f", []byte(edited("  certificate", "  # certificate")))
	if err != nil || c.TLS.Certificate != "" {
		t.Errorf("Parse = %+v, %v", c, err)
	}
}

func TestOrdinaryMistakesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		edited("  format", "\tformat"):                "f:20: this line is indented with a tab; indent it with spaces",
		edited("\n  level", "\n\t\n  level"):          "f:19: this line begins with a tab",
		edited("domain: ", "domain:"):                 "f:10: the colon after the key is not followed by a space",
		edited("data_dir: ", "data_dir:"):             "f:3: the colon after the key is not followed by a space",
		edited("syslog: ", "syslog:"):                 `f:17: alarms is the value "syslog:local": the colon after the key is not followed by a space`,
		blockStyle + "cdr: {keep_days:7}\n":           `f:21: unknown key "cdr.keep_days:7"; the colon after the key is not followed by a space`,
		edited("format: ", "format = "):               "f:20: the key is followed by = instead of a colon",
		edited("format: ", "format："):                 "f:20: the key is followed by a full-width colon",
		"[node]\nname = n1\n":                         "f:1: this is a section of an INI file",
		"// node 1\n" + blockStyle:                    "f:1: a comment begins with // or ;",
		edited("tls:", "# B\xfcro\ntls:"):             "f:14: this line is not UTF-8 text; save the file with the encoding UTF-8",
		inUTF16(binary.LittleEndian, blockStyle)[2:]:  "f:1: this line is not UTF-8 text",
		blockStyle + "\x1a":                           "f:21: this line has the control character U+001A",
		edited("/srv/bw", "/srv/bw\u00a0"):            "f:3: node.data_dir ends with the invisible character U+00A0",
		edited("/srv/bw", "“/srv/bw”"):                "is not an absolute path (it has the non-ASCII character U+201C '“')",
		edited("json", "ｊｓｏｎ"):                        "does not exist (it has the non-ASCII character U+FF4A 'ｊ')",
		edited("true", "maybe"):                       `f:12: sip.digest_without_qop "maybe" is neither true nor false; write true or false`,
		edited("10.0.0.1\n", "10.0.0.1/24\n"):         `f:11: sip.address "10.0.0.1/24" has a prefix length`,
		blockStyle + "metrics:\n  listen: [::1]:90\n": `put an IPv6 address with a port in quotes`,
		blockStyle + "cdr.keep_days: 7\n":             `f:21: unknown key "cdr.keep_days"; write cdr: {keep_days: …}`,
		edited("format", "log.format"):                `f:20: unknown key "log.log.format"; write log: {format: …}`,
		edited("  format", "format"):                  `f:20: unknown key "format"; write it indented below log`,
		blockStyle + "  cdr: {keep_days: 7}\n":        `f:21: unknown key "log.cdr"; it is a section of its own`,
		edited("format", "FORMAT"):                    `f:20: unknown key "log.FORMAT"; write format`,
		"node:\n  # name: n1\n":                       "f:1: node is missing",
	} {
		if _, err := Parse("f", []byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q:\ngot  %v\nwant %s", text, err, want)
		}
	}
}

// FuzzDocument: a refusal is one line with a place, a cause and a remedy.
func FuzzDocument(f *testing.F) {
	for _, seed := range []string{blockStyle, "```\na:\u00a0b\n```", "\xff\xfea\x00", "a:b", "---\n---\n", "a: *b", "\ta: b"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		root, err := Document("f", data)
		var problems Problems
		if err != nil && (root != nil || !errors.As(err, &problems) || len(problems) != 1) {
			t.Fatalf("Document = %v, %v", root, err)
		}
		for _, p := range problems {
			if p.Line < 1 || p.What == "" || p.Write == "" || strings.Contains(p.Error(), "\n") {
				t.Errorf("problem %+v", p)
			}
		}
	})
}
