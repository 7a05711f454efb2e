#!/bin/sh
# Prints the folder of an unpacked Asterisk, and fetches it the first time. Debian 12 has
# none, so it comes from sid with all its libraries; the machine's packages stay as they are.
# Remove the folder to get sid's current version.
set -eu
root=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether/asterisk
if ! [ -d "$root" ]; then
	echo "asterisk: fetching about 80 MB from Debian sid, once" >&2
	mkdir -p "${root%/*}"
	work=$(mktemp -d "$root.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	cd "$work"
	mkdir -p lists/partial cache/archives/partial empty root
	: >status
	# shellcheck disable=SC2016
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
	[ -n "$mirror" ] || { echo "asterisk: apt knows no Debian mirror; run apt-get update" >&2; exit 1; }
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" >sources.list
	cat >apt.conf <<-CONF
		Dir::State { lists "$work/lists"; status "$work/status"; extended_states "$work/extended"; };
		Dir::Etc { sourcelist "$work/sources.list"; sourceparts "$work/empty"; };
		Dir::Cache "$work/cache";
		#clear APT::Update::Post-Invoke;
		#clear APT::Update::Post-Invoke-Success;
	CONF
	{
		apt-get -c apt.conf update &&
			apt-get -c apt.conf install -y --download-only --no-install-recommends asterisk asterisk-modules asterisk-config
	} >log 2>&1 || { tail -n 20 log >&2; exit 1; }
	for deb in cache/archives/*.deb; do dpkg-deb -x "$deb" root; done
	mv root "$root"
fi
echo "$root"
