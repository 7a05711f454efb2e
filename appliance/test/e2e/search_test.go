package e2e

import (
	"strings"
	"testing"
)

func TestSearch(t *testing.T) {
	const key = "000102030405060708090a0b0c0d0e0f"
	AddSecrets(key)
	for _, tt := range []struct{ name, text, want string }{
		{"an ordinary line passes", "level=INFO msg=started id=" + strings.Repeat("f", 32), ""},
		{"a data race is found", "WARNING: DATA RACE", "DATA RACE in the log"},
		{"a panic is found", "ok\npanic: nil map", "panic: in the log"},
		{"a fatal error is found", "fatal error: concurrent map writes", "fatal error: in the log"},
		{"the password is found", "password=" + Password, Password + " in the log"},
		{"a key is found in upper case", "k=" + strings.ToUpper(key), "key of a subscriber in the log"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := Search("the log", tt.text)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}
