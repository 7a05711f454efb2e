package smallfile

import (
	"fmt"
	"testing"
)

func TestAnEndlessFileIsRefused(t *testing.T) {
	for _, files := range [][2]string{{"/dev/zero", "/dev/null"}, {"/dev/null", "/dev/zero"}} {
		if _, err := KeyPair(files[0], files[1]); fmt.Sprint(err) != "read /dev/zero: the file has more than 4 MiB" {
			t.Errorf("%v: got %v", files, err)
		}
	}
}
