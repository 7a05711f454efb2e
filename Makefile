# Where Go's own installer puts it, for shells that do not know.
export PATH := $(PATH):/usr/local/go/bin

GO       ?= go
PKG      ?= ./...
FUZZTIME ?= 30s
VERSION  ?= $(shell sed -n '1s/.*(\(.*\)).*/\1/p' packaging/debian/changelog)
PREFIX   ?= /usr/local
override PREFIX := $(patsubst ~/%,$(HOME)/%,$(PREFIX))
FOLDERS  := appliance controller cscf ha media packaging tui

# With these, the program, the tests, the lint, the package (debian/rules) and every clone share one build cache.
export CGO_ENABLED := 0
export GOFLAGS += -trimpath -buildvcs=false -gcflags=all=-dwarf=false
export GO PKG TESTFLAGS

.PHONY: help build install uninstall conformance deb demo test test-ci test-all test-integration test-starved test-deb soak interop chaos mixed sim lint widget fuzz bench bench-peer bench-ring bench-janus bench-rtpengine docs deps have-go clean
.DEFAULT_GOAL := help
.NOTPARALLEL:

help: ## show this list
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/  make \1|\2/p' $(MAKEFILE_LIST) | awk -F'|' '{ printf "%-25s%s\n", $$1, $$2 }'

build: have-go ## build bin/bellwether, one static program
	@packaging/compile.sh "the program" ./appliance/cmd/bellwether
	$(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/bellwether ./appliance/cmd/bellwether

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
	@packaging/amr.sh deb bin

test-deb: have-go ## try the package on three machines with DEBIAN (12, or 13); needs root
	@packaging/test.sh $(if $(SHORT),-short)

demo: build ## run three nodes and calling phones on this machine
	bin/bellwether demo $(DEMO)

# CONTRIBUTING.md says which target runs a test.
TESTRUN = $(GO) build -o bin/test/ ./packaging/testrun && bin/test/testrun

test: have-go ## run the short tests of PKG (all), which need only Go
	@$(TESTRUN) test
	@echo "Left to make test-all (root): long tests, the race detector, further clusters, and outside programs such as sipp and Chromium."

test-ci: have-go deps ## run CI's selection of test-integration, for changes since BASE; root
	@$(TESTRUN) ci

test-all: have-go deps ## run make test and make test-integration; needs root
	@$(TESTRUN) test integration

test-integration: have-go deps ## run long tests, the race detector and all clusters; root
	@$(TESTRUN) integration

test-starved: have-go ## run make test on a tenth of a core; needs root
	@$(TESTRUN) starved

soak: have-go deps ## run what CI leaves out, or one PART of it; needs root
	@$(TESTRUN) soak

# Asterisk comes from Debian sid, which changes daily, so CI does not run this.
interop: build ## test trunks and web calls with Asterisk, Rx with a PCRF, IPsec with Linux; root
	@packaging/deps.sh baresip:baresip ip:iproute2 nft:nftables linphonec:linphone-cli chromium:chromium firefox-esr:firefox-esr nginx:nginx-light openssl:openssl
	@packaging/amr.sh deps
	root=$$(packaging/asterisk.sh) && ASTERISK_ROOT=$$root E2E_BINARY="$(CURDIR)/bin/bellwether" \
		$(GO) test -tags integration,interop -count=1 -p 1 -v -timeout $(if $(CHAINS),0,40m) -run 'TestAsterisk|TestAMR' $(TESTFLAGS) ./appliance/test/phones ./appliance/test/webcall
ifndef CHAINS
	@packaging/deps.sh tcpdump:tcpdump tshark:tshark python3:python3
	root=$$(packaging/pcrf.sh) && PCRF_ROOT=$$root E2E_BINARY="$(CURDIR)/bin/bellwether" \
		$(GO) test -tags integration,interop -count=1 -v -run TestPCRF $(TESTFLAGS) ./appliance/test/diameter
	@packaging/deps.sh qemu-system-x86_64:qemu-system-x86 xz:xz-utils tcpdump:tcpdump tshark:tshark
	E2E_BINARY="$(CURDIR)/bin/bellwether" $(GO) test -tags integration,interop -count=1 -v -timeout 20m -run TestHandsets $(TESTFLAGS) ./appliance/test/volte
	$(GO) test -tags integration,interop -count=1 -v -run TestDebianKernel $(TESTFLAGS) ./appliance/sys/rtpbpf
	E2E_BINARY="$(CURDIR)/bin/bellwether" $(GO) test -tags integration,interop -count=1 -v -run TestTonesThroughTheKernel $(TESTFLAGS) ./appliance/test/media
endif

chaos: have-go ## break a cluster for CHAOS (10m), or FAULTS times; needs root
	CGO_ENABLED=1 $(if $(FAULTS),CHAOS_FAULTS=$(FAULTS),CHAOS=$(or $(CHAOS),10m)) $(GO) test -tags soak -race -count=1 -v -timeout 0 $(if $(FAULTS),-run 'TestRandomFaults$$') ./appliance/test/chaos

mixed: build ## run all kinds of calls and faults for MIXED (1h); needs root
	@$(GO) mod download # the test builds appliance/cmd/addresses in a namespace without a network
	MIXED=$(or $(MIXED),1h) E2E_BINARY=$(CURDIR)/bin/bellwether $(GO) test -C appliance/test/chaos -tags soak -v -timeout 0 -run TestMixedLoad

sim: have-go ## simulate FAULTS (1000), PAIRS (100), CHANGES (1000) of membership; or CHAINS of calls, or OPERATIONS
	SIM_PAIRS=$(or $(PAIRS),100) SIM_FAULTS=$(or $(FAULTS),1000) SIM_CHANGES=$(or $(CHANGES),1000) SIM_CHAINS=$(CHAINS) SIM_OPERATIONS=$(OPERATIONS) \
		$(GO) test -C appliance/test/sim -tags soak -v -timeout 0 -run TestRandom$(if $(CHAINS),Chains,$(if $(OPERATIONS),Operations))
	$(if $(CHAINS),SIM_CHAINS=$(CHAINS) $(GO) test -C appliance/test/sim/branches -tags soak -timeout 0 -run TestRandomChains)

conformance: have-go ## test with the messages of RFC 4475, in the folder CORPUS
	@test -n "$(CORPUS)" || { echo "conformance: name the folder with the messages of RFC 4475: make conformance CORPUS=DIR" >&2; exit 1; }
	@test -f "$(CORPUS)/wsinv.dat" -o -f "$(CORPUS)/rfc4475/wsinv.dat" || { echo "conformance: $(CORPUS) is no folder with the .dat files of RFC 4475; see docs/reference/conformance.md, Torture messages" >&2; exit 1; }
	CORPUS="$$(realpath "$(CORPUS)")" $(GO) test -tags integration,conformance -count=1 -p 1 -run Corpus ./cscf/sipmsg ./appliance/test/acceptance

lint: have-go ## run gofmt, go vet, golangci-lint, and check the widget
	@unformatted=$$(gofmt -l $(FOLDERS)) || exit 1; \
	if [ -n "$$unformatted" ]; then echo "not formatted; run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	GOGC=400 $(GO) vet -tags integration,deb,soak,conformance,interop ./...
	@packaging/lint.sh
	@packaging/amr.sh lint
	@packaging/bpf.sh lint
	@packaging/widget.sh lint

widget: ## build the web-call widget.js from its TypeScript
	@packaging/widget.sh build

fuzz: have-go ## fuzz every fuzz target for FUZZTIME (default: 30s)
	@set -e; grep -rl --include='*_test.go' '^func Fuzz' $(FOLDERS) | xargs -n 1 dirname | sort -u | while read -r dir; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			$(GO) test -tags integration -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) ./$$dir; \
		done; \
	done

bench: have-go ## run the micro-benchmarks of PKG (default: all)
	$(GO) test -tags integration -run '^$$' -bench . -benchmem $(PKG)

KAMAILIO = /usr/lib/$(shell uname -m)-linux-gnu/kamailio/modules

bench-peer: build $(if $(PEER),,bench-janus bench-rtpengine) ## compare CPU with Janus's, rtpengine's and Kamailio's (PEER="-json -only ims")
	@packaging/deps.sh sipp:sip-tester kamailio:kamailio $(KAMAILIO)/ims_auth.so:kamailio-ims-modules $(KAMAILIO)/presence.so:kamailio-presence-modules
	$(GO) run ./appliance/lab/bench/peer $(PEER)

bench-ring: build ## measure CPU, memory, outage and traffic of a ring of five PNs; needs root
	@packaging/deps.sh sipp:sip-tester ip:iproute2 nft:nftables
	$(GO) run ./appliance/lab/bench/peer -ring cpu
	$(GO) run ./appliance/lab/bench/peer -ring memory
	E2E_BINARY="$(CURDIR)/bin/bellwether" $(GO) test -tags soak -count=1 -v -timeout 0 -run 'TestEverybodyIsCalledSoon|TestTrafficAtRest' ./appliance/test/ring

# Janus offers no candidate on loopback, so it gets a network namespace with an address.
bench-janus: build ## compare CPU of web calls with Janus's (JANUS="-calls 50")
	@packaging/deps.sh janus:janus ip:iproute2
	$(GO) build -o bin/bench/janus ./appliance/lab/bench/janus
	unshare --map-root-user --net sh -ec 'ip link set lo up; ip link add v0 up type veth peer name v1; ip link set v1 up; \
		ip addr add 192.0.2.1/24 dev v0; exec bin/bench/janus -address 192.0.2.1 $(JANUS)'

# With RELEASE, that commit's gateway is measured too.
bench-rtpengine: have-go ## compare CPU and delay of relayed calls with rtpengine's (RTPENGINE=-json RELEASE=COMMIT); root
	@packaging/deps.sh rtpengine:rtpengine-daemon ip:iproute2
	$(GO) build -o bin/bench/rtpengine ./appliance/lab/bench/rtpengine
	$(if $(RELEASE),d=$$(mktemp -d) && trap 'rm -r "$$d"' EXIT && git archive $(RELEASE) | tar -xC "$$d" && cd "$$d/appliance/lab/bench/rtpengine" && \
		$(GO) build -o "$(CURDIR)/bin/bench/release")
	ulimit -n "$$(ulimit -Hn)"; bin/bench/rtpengine $(if $(RELEASE),-release bin/bench/release) $(RTPENGINE)

docs: have-go ## write the generated pages and pictures of docs/
	$(GO) test -run 'TestConformanceIsDocumented|TestAlarmsAreDocumented' -count=1 ./appliance/test/repo -update
	$(GO) test -count=1 ./controller/admin/openapi -update
	$(GO) test -run TestThePage -count=1 ./appliance/lab/simulate -update
	$(GO) test -run TestTheHandbookShowsTheScreens -count=1 ./tui/app -update
	$(GO) test -tags integration -run 'TestAnOperatorsFirstHour|TestANewcomer' -count=1 ./appliance/test/acceptance -update

deps: ## install the programs that the tests run (Debian)
	@packaging/deps.sh

clean: ## remove what was built
	rm -rf bin

have-go:
	@command -v $(GO) >/dev/null || { echo "Go is not here; install Go $$(sed -n 's/^go //p' go.mod) or later from https://go.dev/dl/, then run make again" >&2; exit 1; }
