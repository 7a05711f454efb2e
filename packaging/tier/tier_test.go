package tier

import (
	"go/parser"
	"go/token"
	"testing"
)

func TestConstraintAndDirectiveDecideTheTier(t *testing.T) {
	for _, tt := range []struct {
		constraint, comment string
		want                Tier // "": an error
	}{
		{"", "", Short},
		{"//go:build !race", "", Short},
		{"//go:build !soak", "", Short},
		{"//go:build soak", "", Soak},
		{"//go:build !race || soak", "// It is quick.", Short},
		{"", "// It is slow.\n//\n//test:long", CI},
		{"", "//test:soak -run udp", All},
		{"//go:build integration || soak", "", CI},
		{"//go:build integration || soak", "//test:soak -short", All},
		{"//go:build linux && soak", "", Soak},
		{"//go:build integration && interop", "", Interop},
		{"//go:build deb", "", Deb},
		{"//go:build conformance", "", Conformance},
		{"//go:build never", "", ""},
		{"//go:build soak && !race", "", ""},
		{"//go:build soak", "//test:long", ""},
		{"", "//test:lnog", ""},
		{"", "//test:long udp", ""},
		{"", "//test:long\n", ""},
	} {
		text := tt.constraint + "\n\npackage p\nfunc TestMain() {}\nfunc Testify() {}\n" + tt.comment + "\nfunc TestA() {}"
		f, err := parser.ParseFile(token.NewFileSet(), "", text, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Tests(f)
		if (err != nil) != (tt.want == "") || err == nil && (len(got) != 1 || got[0].Tier != tt.want) {
			t.Errorf("%q, %q: got %+v, %v; want %q", tt.constraint, tt.comment, got, err, tt.want)
		}
	}
}
