#!/bin/sh
# widget.sh build writes media/webcall/widget/widget.js and widget.mjs from their sources.
# widget.sh lint checks types and style, runs the unit tests, and fails if either file is stale.
# widget.sh axe prints the path of axe-core's script, which the end-to-end tests run in the page.
# widget.sh jssip prints JsSIP as one script, for the tests of SIP over WebSocket.
# widget.sh bundle prints the JSX of its input as one module, with React and Turbo, for the tests of sites.
# All work on a copy in the user's cache, so node_modules never enters the tree.
set -eu
cd "$(dirname "$0")/.."
widget=$PWD/media/webcall/widget

case ${1:-} in
build | lint | axe | jssip | bundle) ;;
*)
	echo "usage: packaging/widget.sh build|lint|axe|jssip|bundle" >&2
	exit 2
	;;
esac

# Debian's Node.js is too old, so deps.sh cannot install it.
needed=$(sed -n 's/.*"node": ">=\([0-9]*\)".*/\1/p' "$widget/package.json")
if ! [ "$(node -p 'parseInt(process.versions.node)' 2>/dev/null || echo 0)" -ge "$needed" ]; then
	echo "widget: install Node.js $needed or later, with npm, from https://nodejs.org/, then run this again" >&2
	exit 1
fi

cache=${XDG_CACHE_HOME:-$HOME/.cache}/bellwether
tools=$cache/widget-$(cat "$widget/package.json" "$widget/package-lock.json" | sha256sum | cut -c 1-16)
mkdir -p "$cache"
work=$(mktemp -d "$cache/widget-work.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
cp -R "$widget/src" "$widget"/*.json "$widget/eslint.config.js" .

if ! [ -d "$tools/node_modules" ]; then
	echo "widget: installing the packages of package-lock.json, once" >&2
	npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error >&2
	mkdir -p "$tools"
	# Another run may have installed the same packages meanwhile.
	mv node_modules "$tools/" 2>/dev/null || rm -rf node_modules
fi
if [ "$1" = axe ]; then
	echo "$tools/node_modules/axe-core/axe.min.js"
	exit
fi
ln -s "$tools/node_modules" node_modules
PATH=$tools/node_modules/.bin:$PATH
if [ "$1" = jssip ]; then
	esbuild jssip --bundle --global-name=JsSIP --log-level=warning
	exit
fi
if [ "$1" = bundle ]; then
	esbuild --bundle --format=esm --loader=jsx --jsx=automatic --log-level=warning
	exit
fi

esbuild src/*.css --minify --log-level=warning --outdir=src --allow-overwrite
# Terser saves another 2 % after gzip.
bundle() {
	esbuild "src/$1.ts" --format="$2" --bundle --minify --target=es2020 --loader:.css=text --log-level=warning --outfile=bundle.js
	terser bundle.js --ecma 2020 --toplevel --compress passes=2 --mangle --output "$3"
}
bundle main iife widget.js
bundle module esm widget.mjs

if [ "$1" = build ]; then
	cp widget.js widget.mjs "$widget/"
	exit
fi

echo "lint: tsc, ESLint and unit tests of the widget"
tsc --noEmit
# Sites get api.ts as widget.d.ts, so it must be valid as that, and by itself.
cp src/api.ts widget.d.ts
tsc --ignoreConfig --noEmit --strict --skipDefaultLibCheck --lib es2020,dom --typeRoots none widget.d.ts
eslint --max-warnings 0 src
esbuild src/*.test.ts --bundle --platform=node --format=esm --log-level=warning --outdir=tests
if ! node --test tests/*.test.js >tests.log 2>&1; then
	cat tests.log
	exit 1
fi
for file in widget.js widget.mjs; do
	if ! cmp -s $file "$widget/$file"; then
		echo "lint: media/webcall/widget/$file differs from a fresh build; run make widget and commit the result" >&2
		exit 1
	fi
done
