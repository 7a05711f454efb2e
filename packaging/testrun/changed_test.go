//go:build integration || soak

package main

import (
	"slices"
	"testing"
)

func TestOnlyCommentsAreNoChange(t *testing.T) {
	t.Chdir(t.TempDir())
	_, err := output("sh", "-ec", `git init -q
		for name in code comment constraint deleted same; do echo 'package p' >$name.go; done
		git add .
		git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit -qm first
		echo 'var a int // b' >>code.go
		printf '\t// a\n//\n//test:long\n' >>comment.go
		echo '//go:build soak' >>constraint.go
		mv deleted.go new.go`)
	must(t, err)
	_, err = changedFiles("")
	if err == nil {
		t.Error("no commit is named, and that is no error")
	}
	got, err := changedFiles("HEAD")
	must(t, err)
	if want := []string{"new.go", "code.go", "constraint.go", "deleted.go"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
