# The commands for working on this repository. `make` lists them.

BIN     := bin

# Where `make install` puts devctl.
PREFIX ?= $(if $(filter 0,$(shell id -u)),/usr/local,$(HOME)/.local)
override PREFIX := $(patsubst ~/%,$(HOME)/%,$(PREFIX))

# The platforms of a release. `make dist PLATFORMS=linux/amd64` builds one archive.
PLATFORMS := linux/amd64 linux/arm64 darwin/arm64 darwin/amd64

# The ways to get Pulumi, in the order in which scripts/pulumi tries them.
PULUMI_FROM ?= installed download source

# Tests ask no public registry, and download neither Pulumi nor its plugins.
test test-changed test-all soak bench: export DEVCTL_NO_DOWNLOADS := 1

# The names and packages of the pinned tools. tools/go.mod defines their versions.
ETCD            := etcd etcdctl etcdutl
TOOLS           := pulumi $(ETCD)
TEST_TOOLS      := ignition-validate gotestsum
etcd_pkg        := go.etcd.io/etcd/server/v3
etcdctl_pkg     := go.etcd.io/etcd/etcdctl/v3
etcdutl_pkg     := go.etcd.io/etcd/etcdutl/v3
ignition-validate_pkg := github.com/coreos/ignition/v2/validate
staticcheck_pkg := honnef.co/go/tools/cmd/staticcheck
gotestsum_pkg   := gotest.tools/gotestsum

export CGO_ENABLED := 0
export GOAMD64 := v1
export GOARM64 := v8.0

# On a Mac, everything is built for the processor of the Docker engine. That is not Go's if one of them is emulated.
ifeq ($(shell uname -s),Darwin)
ON_MAC := yes
export GOARCH := $(or $(GOARCH),$(strip $(shell docker version --format '{{.Server.Arch}}' 2>/dev/null)),$(shell go env GOARCH))
endif

# Programs, tests and linters use the same flags, to share the compiled code. Without data for debuggers, Go compiles in four
# fifths of the time. Without inlining, it saves another fifth for Pulumi and its libraries, which mostly wait. The tag makes the
# daemon smaller.
SHARED_FLAGS := -trimpath -tags=grpcnotrace -gcflags=all=-dwarf=false '-gcflags=github.com/...=-dwarf=false -l'
export GOFLAGS := $(filter-out $(SHARED_FLAGS),$(GOFLAGS)) $(SHARED_FLAGS)

GO_BUILD := go build -buildvcs=false -ldflags '-s -w'
STEP     := @scripts/step

.DEFAULT_GOAL := help
.PHONY: help build devctl client daemons cloud arm64 early-pulumi early-etcd plugin tools test-tools install uninstall dist up test test-changed test-all soak lint bench docs clean

help: ## Show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: devctl tools ## Build devctl, its daemons and the pinned tools into bin/

# Always run `go build`: if nothing has changed, it takes a second. The programs contain no commit ID, because a new devctld
# replaces machines, and a commit to the docs must not do that.
ifdef ON_MAC
devctl: daemons client

# An engine with another processor needs another etcd.
$(addprefix $(BIN)/,$(ETCD)): $(BIN)/.for-$(GOARCH)
$(BIN)/.for-$(GOARCH):
	@mkdir -p $(BIN) && rm -f $(BIN)/.for-* && touch $@
else
devctl:
	$(STEP) "build devctl" $(GO_BUILD) -o $(BIN)/ ./cmd/devctl ./cmd/devctld ./cmd/devctl-supervisor
endif

client:
	$(STEP) "build devctl" $(GO_BUILD) -o $(BIN)/ ./cmd/devctl

daemons:
	$(STEP) "build the daemons" env GOOS=linux $(GO_BUILD) -o $(BIN)/ ./cmd/devctld ./cmd/devctl-supervisor

# Cloud machines are amd64. Other machines build their programs into a folder of its own. Once it exists, devctl uses it,
# so it must stay up to date.
ifneq ($(wildcard $(BIN)/cloud),)
devctl: cloud
else ifeq ($(filter amd64 x86_64,$(or $(GOARCH),$(shell uname -m))),)
build: cloud
endif

FOR_CLOUD := env GOOS=linux GOARCH=amd64

cloud: $(BIN)/cloud/etcd $(BIN)/cloud/etcdctl
	$(STEP) "build the daemon for clouds" $(FOR_CLOUD) $(GO_BUILD) -o $(BIN)/cloud/ ./cmd/devctld

$(BIN)/cloud/etcd $(BIN)/cloud/etcdctl: $(BIN)/cloud/%: tools/go.mod tools/go.sum
	$(STEP) "build $* for clouds" $(FOR_CLOUD) go build -C tools -o ../$@ -ldflags '-s -w' $($*_pkg)
	@touch $@

# The same for servers with arm64. Few stacks need them, so they are only built on request.
ifneq ($(wildcard $(BIN)/arm64),)
devctl: arm64
endif

FOR_ARM64 := env GOOS=linux GOARCH=arm64

arm64: $(BIN)/arm64/etcd $(BIN)/arm64/etcdctl ## Build the programs for servers with arm64 processors
	$(STEP) "build the daemon for arm64" $(FOR_ARM64) $(GO_BUILD) -o $(BIN)/arm64/ ./cmd/devctld

$(BIN)/arm64/etcd $(BIN)/arm64/etcdctl: $(BIN)/arm64/%: tools/go.mod tools/go.sum
	$(STEP) "build $* for arm64" $(FOR_ARM64) go build -C tools -o ../$@ -ldflags '-s -w' $($*_pkg)
	@touch $@

# etcd is part of a stack's build. One from another version of Go would differ from that of CI, so it is built again.
BUILT_ETCD := $(wildcard $(ETCD:%=$(BIN)/%) $(BIN)/cloud/etcd* $(BIN)/arm64/etcd*)
ifneq ($(BUILT_ETCD),)
.PHONY: $(shell go version $(BUILT_ETCD) 2>/dev/null | awk -F ': ' -v go="$$(go env GOVERSION 2>/dev/null)" '$$2 != go {print $$1}')
endif

plugin: ## Build devctl's provider for the Pulumi CLI
	$(STEP) "build the provider" $(GO_BUILD) -o $(BIN)/ ./cmd/pulumi-resource-devctl

tools: $(TOOLS:%=$(BIN)/%)

test-tools: $(BIN)/actionlint $(TEST_TOOLS:%=$(BIN)/%) $(BIN)/pebble tools/node_modules

# Debian's Pebble is too old to say when a certificate should be renewed.
$(BIN)/pebble: tools/pebble/go.mod tools/pebble/go.sum
	$(STEP) "build pebble" go build -C tools/pebble -o $(abspath $@) -ldflags '-s -w' tool
	@touch $@

# Only slow tests and the benchmarks send their logs to it, so `make test` does not build it.
$(BIN)/victoria-logs: tools/victorialogs/go.mod tools/victorialogs/go.sum
	$(STEP) "build VictoriaLogs" go build -C tools/victorialogs -o $(abspath $@) -ldflags '-s -w' tool
	@touch $@

# Debian has no package of ioredis. A test compares the console's libraries with their packages.
tools/node_modules: tools/package-lock.json
	$(STEP) "install npm packages" npm ci --prefix tools --ignore-scripts --no-audit
	@touch $@

$(BIN)/pulumi: tools/go.mod tools/go.sum
	@scripts/pulumi $@ $(PULUMI_FROM)

$(patsubst %,$(BIN)/%,$(ETCD) $(TEST_TOOLS) staticcheck): $(BIN)/%: tools/go.mod tools/go.sum
	$(STEP) "build $*" $(if $(filter $*,$(ETCD)),env GOOS=linux) go build -C tools -o ../$@ -ldflags '-s -w' $($*_pkg)
	@touch $@

# It has its own module, so that it changes no library of Pulumi or etcd.
$(BIN)/actionlint: tools/actionlint/go.mod tools/actionlint/go.sum
	$(STEP) "build actionlint" go build -C tools/actionlint -o ../../$@ -ldflags '-s -w' github.com/rhysd/actionlint/cmd/actionlint
	@touch $@

# devctl finds its other programs next to the target of its link, so they do not hide a pulumi or an etcd on the PATH.
INSTALLED := devctl devctld devctl-supervisor $(TOOLS)

install: build ## Install devctl in ~/.local, or as root in /usr/local; PREFIX=DIR changes that
	@mkdir -p "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/lib/devctl"
	@install -m 755 $(INSTALLED:%=$(BIN)/%) "$(DESTDIR)$(PREFIX)/lib/devctl"
	@set -e; for dir in cloud arm64; do \
	  to="$(DESTDIR)$(PREFIX)/lib/devctl/$$dir"; rm -rf "$$to"; \
	  if [ -d $(BIN)/$$dir ]; then install -d "$$to"; install -m 755 $(BIN)/$$dir/* "$$to"; fi; \
	done
	@ln -sf ../lib/devctl/devctl "$(DESTDIR)$(PREFIX)/bin/devctl"
	@echo "Installed $(DESTDIR)$(PREFIX)/bin/devctl."
	@case ":$$PATH:" in *":$(PREFIX)/bin:"*) ;; *) echo 'To use it, run: export PATH="$(PREFIX)/bin:$$PATH"' ;; esac

uninstall: ## Remove what make install has installed; stacks and their state are kept
	rm -rf "$(DESTDIR)$(PREFIX)/bin/devctl" "$(DESTDIR)$(PREFIX)/lib/devctl"

# All archives contain the programs for machines with amd64 and arm64. They also have Linux programs for local nodes with
# their own processor. Pulumi is compiled, because the list of licences needs its source.
dist: ## Build the archives and Debian packages of a release into dist/
	@git diff --quiet HEAD -- '*Pulumi*.yaml' || { echo "devctl contains the example specs, and they are changed: run git stash first" >&2; exit 1; }
	@set -e; for platform in linux/amd64 $(filter-out linux/amd64,$(PLATFORMS)); do \
	  export GOARCH=$${platform#*/}; bin=$(BIN)/$$platform; nodes=$(BIN)/linux/$$GOARCH; \
	  $(MAKE) --no-print-directory BIN=$$nodes daemons $(addprefix $$nodes/,$(ETCD)); \
	  GOOS=$${platform%/*} $(MAKE) --no-print-directory BIN=$$bin PULUMI_FROM=source client $$bin/pulumi; \
	done
	@GOARCH=arm64 $(MAKE) --no-print-directory BIN=$(BIN)/linux/arm64 daemons $(addprefix $(BIN)/linux/arm64/,etcd etcdctl)
	@go run ./internal/release $$(git log -1 --format=%ct) $(PLATFORMS)

up: ## Install missing packages, build devctl, and start the local stack
	@scripts/prerequisites up
	@# The daemons come first: devctl and etcd share their libraries, and would both compile them.
	@$(MAKE) --silent --question tools || { $(MAKE) --silent -j2 daemons early-pulumi && $(MAKE) --silent -j2 client early-etcd; }
	@$(MAKE) --silent devctl $(ETCD:%=$(BIN)/%)
	@# The images are built while pulumi is compiled. If that fails, `devctl up` tries again and says why.
	@$(MAKE) --silent --question tools || { $(BIN)/devctl --stack local images >/dev/null 2>&1 & \
	  nice $(MAKE) --silent tools || { kill $$!; exit 1; }; }
	@$(BIN)/devctl --stack local up --yes

# These use the network and idle processors during another step. If they fail, a later step tries again and says why.
early-pulumi:
	@{ $(MAKE) $(BIN)/pulumi PULUMI_FROM='$(filter-out source,$(PULUMI_FROM))' || \
	  { go list -C tools -deps github.com/pulumi/pulumi/pkg/v3/cmd/pulumi & }; } >/dev/null 2>&1

early-etcd:
	@nice $(MAKE) -j1 $(ETCD:%=$(BIN)/%) >/dev/null 2>&1 || true

test: ## Install missing packages, and run the quick tests and one short end-to-end pass
	@scripts/prerequisites test
	@$(MAKE) --silent build test-tools
	@scripts/test quick

test-changed: ## Run the quick tests, and the slow ones that own your changes; BASE=main is what it compares with
	@scripts/prerequisites test
	@$(MAKE) --silent build test-tools $(BIN)/victoria-logs
	@BASE='$(BASE)' scripts/test changed $(RUN)

test-all: ## Test each behaviour and fault once; RUN=redis picks an area, and RUN=TestDrain a test
	@scripts/prerequisites $(if $(filter kernel TestKernel%,$(RUN)),soak,test)
	@$(MAKE) --silent build test-tools $(BIN)/victoria-logs
	@scripts/test '$(or $(RUN),all)'

soak: ## Run all tests with their long forms and repeats; it takes RUN, FOR=10m instead of 2h, and SEED=N
	@scripts/prerequisites soak
	@$(MAKE) --silent build test-tools $(BIN)/victoria-logs
	@scripts/test soak '$(or $(RUN),all)'

lint: $(BIN)/staticcheck ## Check format, vet, staticcheck and go.mod
	@unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	  if [ -n "$$unformatted" ]; then echo "not formatted, run gofmt -w on:" $$unformatted; exit 1; fi
	go vet ./...
	$(BIN)/staticcheck ./...
	go mod tidy -diff
	cd tools && go mod tidy -diff
	cd examples/pulumi && go vet . && $(abspath $(BIN))/staticcheck . && go mod tidy -diff
	cd examples/shop && go vet . && $(abspath $(BIN))/staticcheck . && go mod tidy -diff

bench: ## Measure the main figures for docs/reference/benchmarks.md; PARTS=all measures all
	@scripts/prerequisites bench
	@$(MAKE) --silent build $(BIN)/pebble $(BIN)/victoria-logs
	go run ./test/bench -o docs/reference/benchmarks.md $(PARTS)

docs: ## Generate the command reference, docs/reference/cli.md, and the golden files of the help
	go test ./internal/cli/commands -run '^(TestReference|TestHelp)$$' -update

clean: ## Remove bin/ and dist/; stacks and their state are kept
	rm -rf $(BIN) dist
