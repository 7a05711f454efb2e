#!/bin/sh
# build: compiles the eBPF program into its committed object, which serves amd64 and arm64.
# lint: checks that the object matches the source. Both use Debian 12's clang.
set -eu
cd "$(dirname "$0")/.."
dir=appliance/sys/rtpbpf/bpf
compile() {
	packaging/deps.sh clang-14:clang-14 /usr/include/linux/bpf.h:linux-libc-dev
	clang-14 -target bpfel -mcpu=v3 -O2 -ffreestanding -fno-strict-aliasing -fno-ident -fno-addrsig -Wall -Wextra -Werror \
		-isystem "/usr/include/$(uname -m)-linux-gnu" -c "$dir/rtp.c" -o "$1"
}
case ${1:-} in
build) compile "$dir/rtp.bpf" ;;
lint)
	object=$(mktemp)
	trap 'rm -f "$object"' EXIT
	compile "$object"
	cmp -s "$object" "$dir/rtp.bpf" || {
		echo "bpf: $dir/rtp.bpf does not match rtp.c; run packaging/bpf.sh build" >&2
		exit 1
	}
	;;
*)
	echo "usage: packaging/bpf.sh build|lint" >&2
	exit 2
	;;
esac
