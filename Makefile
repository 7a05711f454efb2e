# Where Go's own installer puts it, for shells that do not know.
export PATH := $(PATH):/usr/local/go/bin

GO       ?= go
PKG      ?= ./...
FUZZTIME ?= 30s
VERSION  ?= $(shell sed -n '1s/.*(\(.*\)).*/\1/p' packaging/debian/changelog)
PREFIX   ?= /usr/local
override PREFIX := $(patsubst ~/%,$(HOME)/%,$(PREFIX))
FOLDERS  := appliance controller cscf ha media packaging tui

.PHONY: help build install uninstall conformance deb demo test test-deb test-allocations test-sequential unit-sweeps unit-sequential test-race test-e2e have-packages soak interop chaos sim lint widget fuzz bench bench-peer bench-ring bench-janus bench-rtpengine docs deps have-go clean
.DEFAULT_GOAL := help

help: ## show this list
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/  make \1|\2/p' $(MAKEFILE_LIST) | awk -F'|' '{ printf "%-20s%s\n", $$1, $$2 }'

build: have-go ## build bin/bellwether, one static program
	@test -e bin/bellwether || echo "Building; the first time this takes a minute or so ..." >&2
	CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION)' -o bin/bellwether ./appliance/cmd/bellwether

# Root installs a program that is up to date without building, and so needs no Go.
# Under sudo the owner of the clone builds, so that root leaves no files in it.
install: ## install the program under DESTDIR and PREFIX (/usr/local)
	@if [ "$$(id -u)" != 0 ]; then $(MAKE) --no-print-directory build; \
	elif [ -x bin/bellwether ] && [ -z "$$(find $(FOLDERS) go.mod go.sum -newer bin/bellwether -print -quit)" ]; then :; \
	elif [ "$$SUDO_UID" != "$$(stat -c %u .)" ]; then $(MAKE) --no-print-directory build; \
	elif command -v $(GO) >/dev/null; then sudo -H -u "#$$SUDO_UID" env PATH="$$PATH" $(MAKE) build GO="$(GO)" $(if $(filter-out file,$(origin VERSION)),VERSION="$(VERSION)"); \
	else echo "install: Go is not in the PATH of sudo; run make build first, then sudo make install" >&2; exit 1; fi
	install -D -m 755 bin/bellwether "$(DESTDIR)$(PREFIX)/bin/bellwether"

uninstall: ## remove what make install put there
	rm -f "$(DESTDIR)$(PREFIX)/bin/bellwether"

deb: have-go ## build the Debian packages in bin, for ARCH (amd64 arm64)
	@packaging/deb.sh bin $(or $(ARCH),amd64 arm64)

test-deb: have-go ## try the package on three machines under systemd; needs root
	@packaging/test.sh

demo: build ## run three nodes and calling phones on this machine
	bin/bellwether demo $(DEMO)

# Packages that run clusters of real nodes. Each runs in its own folder,
# where go test prints progress at once and caches no result.
E2E := $(filter-out $(addprefix appliance/test/,e2e installed repo),$(patsubst %/,%,$(wildcard appliance/test/*/)))
ACCEPTANCE := appliance/test/acceptance
LONGEST := $(ACCEPTANCE) appliance/test/chaos appliance/lab/drill
# These also have unit tests, so their test programs keep the race detector.
LAB := appliance/lab/demo appliance/lab/drill
# Unit tests with real Raft or short timers on real sockets, which must not run beside the compiler.
REALTIME := appliance/node appliance/node/frontproc appliance/trust/joining controller/consensus controller/front controller/mesh
# Tests that repeat a scenario for each message, byte or seed. With the race
# detector they take minutes, so only make soak runs them with it.
SWEEP_NAMES := OneMessageIsHarmed|AServerDiesAtAnyMessage|ATrunkCallSurvivesAFaultAtAnyMessage|NothingIsLeftOfManyTrunkCalls|AnSCSCFDiesInTheMiddleOfAChain|Storms|DamageAnywhereIsFetchedFromThePartner|EveryFlippedByteIsNoticed
SWEEPS := ^Test($(SWEEP_NAMES))$$
SWEPT = $(call folders,^func Test($(SWEEP_NAMES))\b)
# Slow under the race detector, which can find nothing in them: they start no goroutine.
SEQUENTIAL := appliance/lab/simulate appliance/test/repo controller/admin/openapi controller/failover cscf/service/dialplan ha/chord $(addprefix tui/,calls cluster draw export form journal ladder overview plans policy rehearsal ring router view voicemail)
# Tests of acceptance that take all processors.
FLOODS := ^TestBadInput|Flood
# The other packages that have a part under the build tag soak.
SOAK = packaging/soak $(filter-out $(E2E) $(LAB),$(call folders,bellwether/packaging/soak"|^//go:build soak))

# $(call folders,REGEXP) are the folders with a test file that matches.
folders = $(sort $(patsubst %/,%,$(dir $(shell grep -rlE --include='*_test.go' '$1' $(FOLDERS)))))
# $(call packages,FOLDERS) are those of FOLDERS that are in PKG.
packages = $(filter $(addprefix bellwether/,$1),$(shell $(GO) list $(PKG)))
# $(call compile,FLAGS PACKAGES) compiles their tests into the build cache.
compile = $(GO) list -test -export $1 >/dev/null
# $(call each,FOLDERS,FLAGS) tests them one after the other, and sets failed.
each = for p in $(call packages,$1); do echo "== $$p"; $(GO) test -C "$${p\#bellwether/}" $2 $(TESTFLAGS) || failed=1; done
# verdict ends a recipe that sets failed.
verdict = if [ -z "$$failed" ]; then echo "== make $@ passed"; else echo "== make $@ FAILED; see the lines with FAIL above"; exit 1; fi

test: deps ## run the tests of PKG (all); installs their tools, needs root
	@failed=; for t in test-allocations test-sequential test-race test-e2e; do $(MAKE) --no-print-directory $$t || failed=1; done; $(verdict)

# The race detector makes pools allocate, so these tests are not among the others.
test-allocations: have-packages
	@set -- $(call packages,$(call folders,^//go:build !race)); test $$# = 0 || $(GO) test -run Allocat $(TESTFLAGS) "$$@"

test-sequential: have-packages
	@echo "== unit tests without the race detector"; $(MAKE) --no-print-directory -k -j 2 unit-sweeps unit-sequential

unit-sweeps:
	@set -- $(call packages,$(SWEPT)); test $$# = 0 || $(GO) test -run '$(SWEEPS)' $(TESTFLAGS) "$$@"

unit-sequential:
	@set -- $(call packages,$(SEQUENTIAL)); test $$# = 0 || $(GO) test $(TESTFLAGS) "$$@"

test-race: have-packages ## run the unit tests of PKG with the race detector
	@export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0; failed=; \
	others="$(filter-out $(addprefix bellwether/,$(E2E) $(LAB) $(REALTIME) $(SEQUENTIAL)),$(shell $(GO) list $(PKG)))"; realtime="$(call packages,$(REALTIME))"; \
	test -z "$$others" || { echo "== unit tests"; $(GO) test -race -timeout 10m -p 3 -skip '$(SWEEPS)' $(TESTFLAGS) $$others; } || failed=1; \
	test -z "$$realtime" || { echo "== unit tests in real time"; $(call compile,-race $$realtime) && $(GO) test -race -timeout 10m -p 3 $(TESTFLAGS) $$realtime; } || failed=1; \
	test -z "$$failed"

# The floods run alone. The other tests mostly wait, so two packages run at a time, the longest first.
# After sync the nodes do not wait for the disk to write what the compiler left.
test-e2e: have-packages ## run the end-to-end tests of PKG; needs root
	@test -n "$(call packages,$(E2E) $(LAB))" || exit 0; \
	echo "== compiling the program and the end-to-end tests"; $(GO) build -o bin/e2e/bellwether ./appliance/cmd/bellwether && \
	$(call compile,$(addprefix ./,$(E2E))) && CGO_ENABLED=1 $(call compile,-race $(addprefix ./,$(LAB))) || exit 1; \
	sync; export E2E_BINARY="$(CURDIR)/bin/e2e/bellwether"; failed=; \
	$(call each,$(ACCEPTANCE),-timeout 20m -parallel 1 -run '$(FLOODS)'); \
	$(MAKE) --no-print-directory -k -j 2 $(addprefix e2e/,$(LONGEST) $(filter-out $(LONGEST),$(E2E) $(LAB))) && test -z "$$failed"

e2e/$(ACCEPTANCE):
	@failed=; $(call each,$(ACCEPTANCE),-timeout 20m -parallel 4 -skip '$(FLOODS)'); test -z "$$failed"

e2e/appliance/test/%:
	@failed=; $(call each,appliance/test/$*,-timeout 20m -parallel 2); test -z "$$failed"

e2e/appliance/lab/%:
	@failed=; export CGO_ENABLED=1; $(call each,appliance/lab/$*,-race -timeout 10m -parallel 2); test -z "$$failed"

soak: deps have-packages ## run race-built clusters, random faults, time bounds; root
	CGO_ENABLED=1 $(GO) build -race -o bin/soak/bellwether ./appliance/cmd/bellwether
	@sync; export CGO_ENABLED=1 E2E_BINARY="$(CURDIR)/bin/soak/bellwether"; failed=; \
	$(call each,$(SOAK),-tags soak -race -timeout 20m); \
	$(call each,$(SWEPT),-race -timeout 20m -run '$(SWEEPS)'); \
	$(call each,$(LAB) $(E2E),-tags soak -race -timeout 60m -parallel 1); \
	$(verdict)

# Asterisk comes from Debian sid, which changes daily, so CI does not run this.
interop: have-go ## test trunks and their audio with Asterisk; needs root
	@packaging/deps.sh baresip:baresip ip:iproute2 nft:nftables
	root=$$(packaging/asterisk.sh) && ASTERISK_ROOT=$$root $(GO) test -C appliance/test/phones -tags interop -v -timeout 20m -run TestAsterisk $(TESTFLAGS)

chaos: have-go ## break a cluster for CHAOS (10m), or FAULTS times; needs root
	CGO_ENABLED=1 $(if $(FAULTS),CHAOS_FAULTS=$(FAULTS),CHAOS=$(or $(CHAOS),10m)) $(GO) test -tags soak -race -count=1 -v -timeout 0 $(if $(FAULTS),-run 'TestRandomFaults$$') ./appliance/test/chaos

sim: have-go ## simulate FAULTS (1000) faults and CHANGES (1000) of membership
	SIM_FAULTS=$(or $(FAULTS),1000) SIM_CHANGES=$(or $(CHANGES),1000) $(GO) test -C appliance/test/sim -tags soak -v -timeout 0 -run TestRandom

conformance: have-go ## test with the messages of RFC 4475, in the folder CORPUS
	@test -n "$(CORPUS)" || { echo "conformance: name the folder with the messages of RFC 4475: make conformance CORPUS=DIR" >&2; exit 1; }
	@test -f "$(CORPUS)/wsinv.dat" -o -f "$(CORPUS)/rfc4475/wsinv.dat" || { echo "conformance: $(CORPUS) is no folder with the .dat files of RFC 4475; see docs/conformance.md, Torture messages" >&2; exit 1; }
	CORPUS="$$(realpath "$(CORPUS)")" $(GO) test -tags conformance -count=1 -p 1 -run Corpus ./cscf/sipmsg ./appliance/test/acceptance

lint: have-go ## run gofmt, go vet, golangci-lint, and check the widget
	@unformatted=$$(gofmt -l $(FOLDERS)) || exit 1; \
	if [ -n "$$unformatted" ]; then echo "not formatted; run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	CGO_ENABLED=1 $(GO) vet -race -tags deb,soak,conformance,interop ./...
	@GO=$(GO) packaging/lint.sh
	@packaging/widget.sh lint

widget: ## build the web-call widget.js from its TypeScript
	@packaging/widget.sh build

fuzz: have-go ## fuzz every fuzz target for FUZZTIME (default: 30s)
	@set -e; grep -rl --include='*_test.go' '^func Fuzz' $(FOLDERS) | xargs -n 1 dirname | sort -u | while read -r dir; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) ./$$dir; \
		done; \
	done

bench: have-go ## run the micro-benchmarks of PKG (default: all)
	$(GO) test -run '^$$' -bench . -benchmem $(PKG)

KAMAILIO = /usr/lib/$(shell uname -m)-linux-gnu/kamailio/modules

bench-peer: build $(if $(PEER),,bench-janus bench-rtpengine) ## compare CPU with Janus's, rtpengine's and Kamailio's (PEER="-json -only ims")
	@packaging/deps.sh sipp:sip-tester kamailio:kamailio $(KAMAILIO)/ims_auth.so:kamailio-ims-modules $(KAMAILIO)/presence.so:kamailio-presence-modules
	$(GO) run ./appliance/lab/bench/peer $(PEER)

bench-ring: build ## measure CPU, memory and outage of a ring of five PNs; needs root
	@packaging/deps.sh sipp:sip-tester ip:iproute2 nft:nftables
	$(GO) run ./appliance/lab/bench/peer -ring cpu
	$(GO) run ./appliance/lab/bench/peer -ring memory
	E2E_BINARY="$(CURDIR)/bin/bellwether" $(GO) test -tags soak -count=1 -v -run TestEverybodyIsCalledSoon ./appliance/test/ring

# Janus offers no candidate on loopback, so it gets a network namespace with an address.
bench-janus: build ## compare CPU of web calls with Janus's (JANUS="-calls 50")
	@packaging/deps.sh janus:janus ip:iproute2
	$(GO) build -o bin/bench/janus ./appliance/lab/bench/janus
	unshare --map-root-user --net sh -ec 'ip link set lo up; ip link add v0 up type veth peer name v1; ip link set v1 up; \
		ip addr add 192.0.2.1/24 dev v0; exec bin/bench/janus -address 192.0.2.1 $(JANUS)'

bench-rtpengine: have-go ## compare CPU and delay of relayed calls with rtpengine's (RTPENGINE="-calls 100")
	@packaging/deps.sh rtpengine:rtpengine-daemon ip:iproute2
	$(GO) build -o bin/bench/rtpengine ./appliance/lab/bench/rtpengine
	unshare --map-root-user --net sh -ec 'ip link set lo up; ulimit -n "$$(ulimit -Hn)"; exec bin/bench/rtpengine $(RTPENGINE)'

docs: have-go ## write the generated pages and pictures of docs/
	$(GO) test -run 'TestConformanceIsDocumented|TestAlarmsAreDocumented' -count=1 ./appliance/test/repo -update
	$(GO) test -count=1 ./controller/admin/openapi -update
	$(GO) test -run TestTheHandbookShowsTheScreens -count=1 ./tui/app -update
	$(GO) test -run 'TestAnOperatorsFirstHour|TestANewcomer' -count=1 ./appliance/test/acceptance -update

deps: ## install the programs that the tests run (Debian)
	@packaging/deps.sh

clean: ## remove what was built
	rm -rf bin

# A wrong PKG or a broken import must not leave the lists of packages empty unnoticed.
have-packages: have-go
	@$(GO) list $(PKG) >/dev/null

have-go:
	@command -v $(GO) >/dev/null || { echo "Go is not here; install Go $$(sed -n 's/^go //p' go.mod) or later from https://go.dev/dl/, then run make again" >&2; exit 1; }
