#!/bin/sh
# Prints the folder with the kernel of the tests' handset: vmlinuz and its modules. The first time
# it unpacks Debian's current cloud kernel there, which it does not install.
# Remove the folder to get a newer one.
set -eu
root=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether/kernel
download() {
	package=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: \(linux-image-\)/\1/p')
	[ -n "$package" ] && apt-get download "$package"
}
if ! [ -d "$root" ]; then
	echo "kernel: fetching about 30 MB from Debian, once" >&2
	mkdir -p "${root%/*}"
	work=$(mktemp -d "$root.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	cd "$work"
	# Old package lists name a kernel that the mirror no longer has.
	{ download || { apt-get update && download; }; } >log 2>&1 || {
		tail -n 20 log >&2
		echo "kernel: apt cannot fetch linux-image-cloud-amd64; the handset needs Debian on amd64" >&2
		exit 1
	}
	dpkg-deb -x ./*.deb all
	mkdir root
	mv all/boot/vmlinuz-* root/vmlinuz
	find all -name '*.ko*' | grep -E '/kernel/(crypto|lib|net|drivers/(char|net|virtio))/' | xargs mv -t root
	find root -name '*.ko.xz' -exec xz -d {} +
	mv -T root "$root" || [ -d "$root" ] # another run may have been faster
fi
echo "$root"
