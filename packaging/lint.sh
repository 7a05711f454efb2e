#!/bin/sh
# Runs golangci-lint on the Go files that were added after the first release.
# Files of that release are exempt, also where a later commit moved them.
set -eu
cd "$(dirname "$0")/.."
release=87528a0
version=v2.16.0
go=${GO:-go}

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
	echo "lint: commit $release is needed to tell new files from old ones; use a clone with its history (git fetch --unshallow)" >&2
	exit 1
fi

tools=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether/golangci-lint-$version
if ! [ -x "$tools/golangci-lint" ]; then
	echo "lint: building golangci-lint $version, once; this takes a few minutes" >&2
	GOBIN=$tools "$go" install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Moves are followed commit by commit, so a file stays exempt however much it changes later.
{
	git ls-tree -r --name-only "$release" | sed 's/^/old\t/'
	git log --reverse --topo-order --format= --name-status --find-renames=30% -l0 --diff-filter=RD "$release..HEAD"
	git diff --name-status --find-renames=30% -l0 --diff-filter=RD HEAD
	git ls-files --cached --others --exclude-standard '*.go' | sed 's/^/now\t/'
} | awk -F '\t' '
	$1 == "old" { old[$2] }
	$1 ~ /^R/ && $2 in old { old[$3] }
	$1 ~ /^[RD]/ { delete old[$2] }
	$1 == "now" && $2 in old { gsub(/\./, "[.]", $2); print "      - ^" $2 "$" > "'"$work/exempt"'"; next }
	$1 == "now" && $2 !~ /\/testdata\// { print $2 }
' >"$work/new"

packages=$(while read -r f; do ! [ -e "$f" ] || echo "./${f%/*}"; done <"$work/new" | sort -u)
echo "lint: golangci-lint on $(wc -l <"$work/new") files added after $release"
[ -n "$packages" ] || exit 0

cat - "$work/exempt" >"$work/golangci.yml" <<CONFIG
version: "2"
run:
  build-tags: [integration, deb, soak, conformance, interop]
  relative-path-mode: wd
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: standard
  exclusions:
    paths:
CONFIG
# shellcheck disable=SC2086
GOGC=400 GOMEMLIMIT=6GiB "$tools/golangci-lint" run --config "$work/golangci.yml" $packages
