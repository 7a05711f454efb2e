#!/bin/sh
# deb.sh FOLDER ARCHITECTURE... builds the package into a folder. DEBVERSION gives it
# another version than that of the changelog. debhelper wants debian/ at the top, so the
# source is copied.
set -eu
mkdir -p "$1"
out=$(realpath "$1")
shift
cd "$(dirname "$0")/.."
packaging/deps.sh dh:debhelper
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
umask 022
mkdir "$stage/source"
cp -r appliance controller cscf ha media tui docs README.md go.mod go.sum packaging/debian "$stage/source"
cp -r packaging/monitoring "$stage/source"
cp -r --parents packaging/examples "$stage/source"
cd "$stage/source"
[ -z "${DEBVERSION:-}" ] || sed -i "1s/(.*)/($DEBVERSION)/" debian/changelog
for architecture; do
	echo "Building for $architecture; the first time this takes four to six minutes on two cores ..." >&2
	# Go is its own cross compiler, so that of C is not asked for.
	dpkg-buildpackage --build=binary --no-sign --no-check-builddeps --host-arch "$architecture" >../log 2>&1 || {
		tail -n 30 ../log >&2
		exit 1
	}
done
cd ..
for deb in *.deb; do
	mv "$deb" "$out"
	echo "$out/$deb"
done
