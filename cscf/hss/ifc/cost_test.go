package ifc

import (
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// The limit of a document and the cache of package hss rely on Size.
func TestSizeCoversTheMemoryOfADocument(t *testing.T) {
	for _, tt := range []struct {
		name, old, costly string
		refused           bool
	}{
		{"unknown elements count", "gold", strings.Repeat("<a/>", 10000), false},
		{"their attributes count", "gold", "<a" + strings.Repeat(` b=""`, 10000) + "/>", false},
		{"character classes count", ">id<", `>^\pL{40}$<`, false},
		{"hundreds of large classes are refused", ">id<", ">" + strings.Repeat(`\pL`, 300) + "<", true},
		{"a long repetition is refused before it is expanded", ">id<", ">(" + strings.Repeat("ab", 1500) + "){1000}<", true},
		{"so is one without a maximum", "Privacy", "(" + strings.Repeat("ab", 1500) + "){1000,}", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			data := []byte(strings.Replace(alice, tt.old, tt.costly, 1))
			before := memory()
			d, err := Parse(data)
			after := memory()
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > maxMemory || (err != nil) != tt.refused {
				t.Fatalf("got %v after allocating %d bytes", err, allocated)
			}
			if kept := int(after.HeapAlloc) - int(before.HeapAlloc); err == nil && kept > 2*d.Size() {
				t.Errorf("the document keeps %d bytes, but its size is %d", kept, d.Size())
			}
		})
	}
}

func memory() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

func TestAShortenedExpressionMatchesTheSame(t *testing.T) {
	parts := []string{"", ".*", ".*?", `\.*`, `\Q`, "|", "^", "$", "a", "[^a]", "(?i)"}
	for i := range len(parts) * len(parts) * len(parts) {
		expr := parts[i%len(parts)] + parts[i/len(parts)%len(parts)] + parts[i/len(parts)/len(parts)]
		p, err := compileContent(expr)
		if err != nil {
			t.Fatal(err)
		}
		whole := regexp.MustCompile(expr)
		for _, text := range []string{"", "a", "A", "bab", "a.*"} {
			if p.match(text) != whole.MatchString(text) {
				t.Errorf("%#q on %q: got %t", expr, text, p.match(text))
			}
		}
	}
}

func BenchmarkCompileNegatedClasses(b *testing.B) {
	for b.Loop() {
		_, _ = compileContent(`^sip:[^@]+@[^;]+;\S+`)
	}
}
