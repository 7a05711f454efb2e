package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnEndlessFileOfAnswersIsRefused(t *testing.T) {
	if _, err := new(app).answers(t.Context(), nil, "/dev/zero", false); !strings.Contains(fmt.Sprint(err), "larger than") {
		t.Errorf("got %v", err)
	}
}
