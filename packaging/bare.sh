#!/bin/sh
# bare.sh 12|13 prints the folder of a bare Debian of that release, and makes it the first time.
# Its apt knows only a local archive of what the packages depend on, so a dependency that they
# do not declare is missing there.
set -eu
case ${1:-} in
12) suite=bookworm ;;
13) suite=trixie ;;
*) echo "bare: the package is for Debian 12 and 13, not for '${1:-}'" >&2 && exit 2 ;;
esac
# A change of this script makes a new one.
bare=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether/$suite-$(cksum <"$0" | cut -d ' ' -f 1)
if ! [ -d "$bare" ]; then
	rm -rf --one-file-system "$bare.new"
	mkdir -p "$bare.new"
	# shellcheck disable=SC2016
	unshare --mount mmdebstrap --quiet --variant=apt --include=systemd,systemd-sysv,dbus,iproute2 --skip=cleanup/apt/lists --customize-hook='set -e
		mkdir -p "$1/srv/archive/partial"; cd "$1/srv/archive"
		APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -qq --download-only -o Dir::Cache::Archives="$PWD" \
			login passwd libopencore-amrnb0 libopencore-amrwb0 libvo-amrwbenc0
		dpkg-scanpackages . >Packages
		echo "deb [trusted=yes] copy:/srv/archive ./" >"$1/etc/apt/sources.list"
		chroot "$1" apt-get update -qq' "$suite" "$bare.new" >&2
	mv "$bare.new" "$bare"
fi
echo "$bare"
