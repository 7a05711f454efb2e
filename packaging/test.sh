#!/bin/sh
# What make test-deb does: builds the package, twice and as a next version, lints it,
# and has appliance/test/installed try it on three machines under systemd-nspawn.
# With -short it builds the package once, and ends after the first call. DEBIAN is the release
# of the machines: 12, the default, or 13.
set -eu
cd "$(dirname "$0")/.."
if [ "$(id -u)" != 0 ]; then
	echo "test-deb: three machines are booted, which takes root; run it with sudo" >&2
	exit 1
fi
packaging/deps.sh dh:debhelper lintian:lintian mmdebstrap:mmdebstrap systemd-nspawn:systemd-container sipp:sip-tester baresip:baresip sox:sox ip:iproute2 tmux:tmux pgrep:procps
work=$(mktemp -d /var/tmp/bellwether-deb-XXXXXX)
trap 'wait; rm -rf "$work"' EXIT

packaging/bare.sh "${DEBIAN:-12}" >"$work/bare" &
bootstrap=$!

architecture=$(dpkg --print-architecture)
deb=$(packaging/deb.sh "$work" "$architecture")
next=$deb
amr=
if [ "${1:-}" != -short ]; then
	again=$(TZ=Asia/Tokyo packaging/deb.sh "$work/again" "$architecture")
	sha256sum "$deb" "$again"
	cmp "$deb" "$again"
	next=$(DEBVERSION="$(dpkg-deb --field "$deb" Version)+next" packaging/deb.sh "$work" "$architecture")
	amr=$(packaging/amr.sh deb "$work")
	lintian --allow-root --fail-on error,warning "$deb" "$amr"
fi
size=$(dpkg-deb --field "$deb" Installed-Size)
echo "installed size: $size kB"
[ "$size" -le $((75000000 / 1024)) ]
dpkg-deb --extract "$deb" "$work/files"
"$work/files/usr/bin/bellwether" version | grep -F "bellwether $(dpkg-deb --field "$deb" Version) ("
wait "$bootstrap"

# In namespaces of its own, so that no process, mount or interface outlives it.
TMPDIR=$work CGO_ENABLED=1 go test -race "$@" -tags deb -count=1 -json -vet=off -timeout 12m \
	-exec 'unshare --net --pid --fork --kill-child --mount-proc' ./appliance/test/installed -bare "$(cat "$work/bare")" -deb "$deb" -next "$next" -amr "$amr" 2>&1 |
	go run ./packaging/testrun report
