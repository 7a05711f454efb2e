#!/bin/sh
# amr.sh deps         installs what the AMR program is built with
# amr.sh lint         checks its source with the compiler's warnings and static analyser
# amr.sh deb FOLDER   builds the package bellwether-amr, with the version of the main one
#
# The program links Debian's libraries, so it is built only for this machine's architecture.
set -eu
top=$(realpath "$(dirname "$0")/..")
source=$top/media/codec/amr/program/amr.c
"$top/packaging/deps.sh" gcc:gcc /usr/include/stdlib.h:libc6-dev /usr/include/opencore-amrnb:libopencore-amrnb-dev \
	/usr/include/opencore-amrwb:libopencore-amrwb-dev /usr/include/vo-amrwbenc:libvo-amrwbenc-dev

case ${1:-}:$# in
deps:1) exit ;;
lint:1) exec gcc -O2 -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -fanalyzer -S -o - "$source" >/dev/null ;;
deb:2) ;;
*) echo "usage: amr.sh deps | lint | deb FOLDER" >&2 && exit 2 ;;
esac

"$top/packaging/deps.sh" dh:debhelper
mkdir -p "$2"
out=$(realpath "$2")
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
umask 022
mkdir "$stage/source"
cd "$stage/source"
cp "$source" .
cp -r "$top/packaging/amr" debian
sed 's/^bellwether /bellwether-amr /' "$top/packaging/debian/changelog" >debian/changelog
dpkg-buildpackage --build=binary --no-sign --no-check-builddeps >../log 2>&1 || {
	tail -n 30 ../log >&2
	exit 1
}
cd ..
deb=$(echo *.deb)
mv "$deb" "$out"
echo "$out/$deb"
