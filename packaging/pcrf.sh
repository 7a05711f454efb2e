#!/bin/sh
# Prints a folder with Debian's nextepc-pcrf and conda-forge's MongoDB, and fetches them the
# first time. The packages are only unpacked, so no service starts. Remove the folder to get
# the current versions.
set -eu
root=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether/pcrf
if ! [ -e "$root/complete" ]; then
	command -v micromamba >/dev/null || { echo "pcrf: Debian has no MongoDB; install micromamba, which fetches it from conda-forge" >&2; exit 1; }
	echo "pcrf: fetching nextepc-pcrf from Debian and MongoDB from conda-forge, once" >&2
	rm -rf "$root"
	mkdir -p "$root/archives/partial"
	cd "$root"
	{
		apt-get -o Dir::Cache::archives="$root/archives" -o Debug::NoLocking=1 install -y --download-only --reinstall --no-install-recommends \
			nextepc-pcrf nextepc-core python3-pymongo python3-bson &&
			micromamba create -y -p "$root/mongodb" --override-channels -c conda-forge mongodb
	} >log 2>&1 || { tail -n 20 log >&2; exit 1; }
	for deb in archives/*.deb; do dpkg-deb -x "$deb" .; done
	rm -r archives
	: >complete
fi
echo "$root"
