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

# With -v, go names each package that it compiles. GOGC trades the compiler's memory for time.
{ GOGC=400 "$go" list -export -v "$@" 2>&1 >/dev/null || echo "compiling $what failed"; } | {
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
