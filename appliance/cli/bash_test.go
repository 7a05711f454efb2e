//go:build integration || soak

package cli

import (
	"os/exec"
	"strings"
	"testing"
)

// Without the package bash-completion, too.
func TestBashCompletes(t *testing.T) {
	bash := exec.Command("bash", "--norc", "--noprofile", "-c", `
source /dev/stdin
bellwether() { printf 'worker\n:4\n'; } # what this program would answer
COMP_WORDS=(bellwether wor) COMP_CWORD=1 COMP_LINE="bellwether wor" COMP_POINT=14 COMP_TYPE=9
__start_bellwether bellwether 2>&1 | grep -v compopt
__start_bellwether bellwether 2>/dev/null
echo "${COMPREPLY[@]}"`)
	bash.Stdin = strings.NewReader(run(t, Hooks{}, "", "completion", "bash").out)
	if out, err := bash.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "worker" {
		t.Errorf("completed is %q, %v", out, err)
	}
}
