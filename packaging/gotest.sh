#!/bin/sh
# gotest.sh PART... runs parts of the tests, for the Makefile. PKG limits the packages, and
# TESTFLAGS go to go test. The build constraint of a file says to which parts it belongs:
#
#   none                  unit, race; in appliance/test/smoke, smoke
#   !race                 unit: counts of allocations, which the race detector changes
#   !race || soak         unit, soak: exhaustive tests, too slow with the race detector
#   integration || soak   race or clusters, and soak: root, an outside program, or real nodes
#   soak                  soak: bounds on real time, rare and random faults
#
# shellcheck disable=SC2046,SC2086
set -u
cd "$(dirname "$0")/.." || exit
go=${GO:-go}
"$go" list -tags integration,soak ${PKG:=./...} >/dev/null || exit
export GORACE=atexit_sleep_ms=0

# The nodes keep their real timers, and their syncs would wait behind the linker's writes to the
# same disk. So the gate keeps its files in memory, if 4 GB are free there.
if [ -z "${TMPDIR:-}" ] && [ "$*" != soak ] && grep ' /dev/shm ' /proc/mounts | tail -1 | grep -qv noexec &&
	[ "$(df -Pk /dev/shm | awk 'END { print $4 }')" -ge 4000000 ]; then
	export TMPDIR=/dev/shm
fi

# folders TAGS lists those of PKG that have tests; with and without filter them by their Go files.
folders() { "$go" list -e -tags "$1" -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $PKG | sed -n 's/^bellwether/./p'; }
with() { while read -r dir; do ! grep -qE "$1" "$dir"/*.go || echo "$dir"; done; }
without() { while read -r dir; do grep -qE "$1" "$dir"/*.go || echo "$dir"; done; }
integration='^//go:build integration'
nodes='e2e\.(Main|Runner)'
goroutines='^[[:space:]]+go [[:alpha:]]|\.Go\(|AfterFunc\(|"sync(/atomic)?"|/(cscf|ivr|http)test"|tea\.NewProgram'
floods='^TestBadInput|Flood'

# Compiling comes first: tests with real timers must not compete with the compiler, or wait for its writes.
compile() { packaging/compile.sh "$@" && sync; }
run() { eval '"$go" test -json -vet=off -timeout 30m "$@"' "${TESTFLAGS:-}"; }
program() {
	export E2E_BINARY="$PWD/bin/test$*/bellwether"
	compile "the program" "$@" ./appliance/cmd/bellwether && "$go" build "$@" -o "$E2E_BINARY" ./appliance/cmd/bellwether
}

unit() {
	set -- $(folders '' | grep -v /test/smoke)
	[ $# = 0 ] || { compile "the unit tests" -test "$@" && run -p $(($(nproc) + 1)) "$@"; }
}

smoke() {
	set -- $(folders '' | grep /test/smoke)
	[ $# = 0 ] || { program && run -count=1 "$@"; }
}

race() {
	set -- $(folders integration | without "$nodes" | with "$goroutines|$integration")
	export CGO_ENABLED=1
	[ $# = 0 ] || { compile "the unit tests with the race detector" -test -race -tags integration "$@" && run -race -tags integration -p $(($(nproc) + 1)) "$@"; }
}

# Floods take all processors, and run alone. Other clusters mostly wait, so two packages run at
# a time. In the lab, the code under test runs in the test's process, with the race detector.
clusters() {
	set -- $(folders integration | with "$nodes" | with "$integration")
	[ $# != 0 ] || return 0
	program && compile "the tests of clusters" -test -tags integration "$@" || return
	lab='' others='' acceptance='' flags='-tags integration -count=1' status=0
	for dir; do
		case $dir in
		*/lab/*) lab="$lab $dir" ;;
		*/acceptance) acceptance=$dir ;;
		*/volte) # its guest is unpacked and compiled before any node runs; the test reports a failure
			packaging/kernel.sh >/dev/null && compile "the handset" ./appliance/test/e2e/handset/agent/guestinit
			others="$others $dir"
			;;
		*) others="$others $dir" ;;
		esac
	done
	[ -z "$lab" ] || (export CGO_ENABLED=1 && compile "the tests of the lab" -test -race -tags integration $lab) || return
	[ -z "$acceptance" ] || run $flags -parallel 1 -run "$floods" "$acceptance" || status=1
	[ -z "$lab" ] || (export CGO_ENABLED=1 && run $flags -race -p 1 -parallel 2 $lab) &
	[ -z "$acceptance" ] || run $flags -parallel 4 -skip "$floods" "$acceptance" || status=1
	wait $! || status=1
	[ -z "$others" ] || run $flags -p 2 -parallel 2 $others || status=1
	return $status
}

soak() {
	set -- $(folders soak | with "^//go:build .*soak|/packaging/soak\"")
	export CGO_ENABLED=1
	[ $# = 0 ] || { program -race && compile "the soak" -test -race -tags soak "$@" && run -race -tags soak -count=1 -p 1 -parallel 1 -timeout 60m "$@"; }
}

case " ${TESTFLAGS:-} " in *" -v "*) verbose=true ;; *) verbose=false ;; esac
for part; do
	echo "== $part"
	("$part") || echo "FAIL $part"
done 2>&1 | "$go" run ./packaging/testreport -v=$verbose
