#!/bin/sh
# compile.sh WHAT FLAGS... PACKAGES... compiles packages into Go's build cache, and shows progress.
# It is quiet when little has changed.
set -eu
go=${GO:-go}
what=$1
shift
# A go list that downloads modules says so itself.
total=$("$go" list -deps -f '{{if .Stale}}x{{end}}' "$@")
total=$(echo "$total" | wc -l)
[ "$total" -lt 400 ] || echo "Compiling $what. The first time takes several minutes on two cores; Go keeps the result."

# A compiler collects garbage only at its limit. There is one for each core, and together with go
# itself they get half of the memory that is available, to the machine or to its container.
limit=$(cat /proc/meminfo /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null | awk -v cores="$(nproc)" '
	$1 == "MemAvailable:" { mib = $2 / 1024 }
	/^[0-9]+$/ && $1 / 1048576 < mib { mib = $1 / 1048576 }
	END { mib /= 2 * (cores + 1); printf "%d", (mib > 1500 ? 1500 : mib) }')
[ "$limit" -lt 400 ] || export GOGC=off GOMEMLIMIT="${limit}MiB"
# Two cores are kept busy by two compilers, whose own threads would only cost CPU time.
[ "$(nproc)" != 2 ] || export GOMAXPROCS=1 GOFLAGS="-p=2 ${GOFLAGS:-}"

# With -v, go names each package that it compiles.
{ "$go" list -export -v "$@" 2>&1 >/dev/null || echo "compiling $what failed"; } | {
	count=0
	while IFS= read -r line; do
		case $line in
		"compiling $what failed") exit 1 ;;
		*[[:space:]]*) printf '%s\n' "$line" >&2 ;;
		*)
			count=$((count + 1))
			[ $((count % 50)) != 0 ] || echo "compiling $what: $count of about $total packages ($line)"
			;;
		esac
	done
}
