#!/bin/sh
# Installs the programs that the tests run: a C compiler for the race
# detector, phones, call generators and packet tools. Quiet when all are there.
# With arguments it installs those in place of them.
set -eu

kamailio=/usr/lib/$(uname -m)-linux-gnu/kamailio/modules
# command or file:Debian package
wanted=${*:-gcc:gcc sipp:sip-tester baresip:baresip /usr/lib/baresip/modules/avcodec.so:baresip-ffmpeg linphonec:linphone-cli sox:sox ffmpeg:ffmpeg tcpdump:tcpdump tshark:tshark sngrep:sngrep ip:iproute2 nft:nftables ldns-read-zone:ldnsutils bird:bird2 ssh:openssh-client tmux:tmux pebble:pebble chromium:chromium firefox-esr:firefox-esr kamailio:kamailio $kamailio/presence.so:kamailio-presence-modules $kamailio/ims_auth.so:kamailio-ims-modules $kamailio/tls.so:kamailio-tls-modules freeDiameterd:freediameterd openssl:openssl nginx:nginx-light turnserver:coturn prometheus:prometheus promtool:prometheus qemu-system-x86_64:qemu-system-x86 xz:xz-utils systemd-analyze:systemd}

[ $# != 0 ] || "$(dirname "$0")/amr.sh" deps

PATH=$PATH:/usr/sbin:/sbin
missing=
packages=
for w in $wanted; do
	if ! command -v "${w%%:*}" >/dev/null 2>&1 && ! [ -e "${w%%:*}" ]; then
		missing="$missing ${w%%:*}"
		packages="$packages ${w##*:}"
	fi
done
# gcc without the headers of libc compiles nothing.
if [ $# = 0 ] && ! [ -e /usr/include/stdlib.h ]; then
	missing="$missing libc-headers"
	packages="$packages libc6-dev"
fi
[ -n "$missing" ] || exit 0

refuse() {
	echo "deps: needed and not here:$missing; $1" >&2
	exit 1
}
command -v apt-get >/dev/null 2>&1 || refuse "this is not Debian, so install them by hand and run this again"
as=
if [ "$(id -u)" != 0 ]; then
	if command -v sudo >/dev/null 2>&1 && sudo -n true 2>/dev/null; then
		as='sudo -n'
	else
		refuse "I may not install them, so run: sudo apt-get install --no-install-recommends$packages"
	fi
fi

echo "deps: installing$packages" >&2
log=$(mktemp)
trap 'rm -f "$log"' EXIT
apt() { $as env DEBIAN_FRONTEND=noninteractive apt-get -q -y "$@" >>"$log" 2>&1; }
# The package lists may be fresh, absent or old: ask for new ones only if needed.
# shellcheck disable=SC2086
if ! apt install --no-install-recommends $packages; then
	if ! apt update || ! apt install --no-install-recommends $packages; then
		tail -n 20 "$log" >&2
		refuse "apt-get could not install them, as shown above"
	fi
fi
# Debian starts these as services that listen to the network, Kamailio on the port that the demo needs
# and Prometheus on that of a node's metrics.
for package in $packages; do
	case $package in kamailio | nginx-light | coturn | janus | rtpengine-daemon | bird2 | prometheus)
		package=${package%2}
		if [ -d /run/systemd/system ]; then $as systemctl disable --now "${package%-light}" >>"$log" 2>&1 || true; fi ;;
	esac
done
