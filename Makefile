# Flotilla. `make help` lists what there is.
SHELL := /bin/bash
.DEFAULT_GOAL := help
export PATH := $(CURDIR)/node_modules/.bin:$(PATH)

help:            ## Show this list
	@scripts/make-help.sh

node_modules: package.json package-lock.json
	@test -L node_modules || scripts/npm-packages.sh

.PHONY: setup demo
setup: node_modules  ## Install the dependencies (crun, conmon, nftables, iproute2 …), build, and put `flotilla` on the PATH
	scripts/setup.sh

demo: setup      ## Run `setup`, start examples/fullstack and examples/links, and print their URLs
	scripts/demo.sh

.PHONY: package
package: build   ## Build Debian packages, tarballs, npm packages and their checksums in release/: [ARCH="amd64 arm64"]
	node build/share.ts
	packaging/build.sh release $(ARCH)
	npm pack --ignore-scripts --loglevel=error --pack-destination release
	cd release && sha256sum flotilla* >SHA256SUMS

.PHONY: demo-update
demo-update:     ## Update the running demo, let an update fail, roll back, and count failed requests
	bin/flotilla compose -p fullstack ps -q api 2>/dev/null | grep -q . || $(MAKE) --no-print-directory demo
	node scripts/demo-update.ts examples/fullstack

.PHONY: help build fmt check unit test
build: node_modules  ## Bundle the command and the daemon into dist/
	node build.ts

fmt: node_modules  ## Format the code
	oxfmt .
	@# A line that the first pass has shortened may fit in one piece now.
	oxfmt .

.PHONY: check-format check-types lint lint-exempt
check: check-format check-types lint  ## Check formatting, types, lint and the project's rules
	vitest run test/tidy --reporter=dot

check-format: node_modules
	oxfmt --check .

check-types: build
	tsc
	tsc -p src/ui

lint: build      ## Lint all files but those in scripts/lint-exempt.txt, and check the length of every function in src/
	oxlint --format unix --type-aware --deny-warnings --report-unused-disable-directives \
	  $$(sed -n 's|^/|--ignore-pattern=/|p' scripts/lint-exempt.txt) .
	oxlint --format unix -c .oxlintrc.length.json src

lint-exempt:     ## Update scripts/lint-exempt.txt after files were moved or removed
	list=$$(scripts/lint-exempt.sh) && echo "$$list" >scripts/lint-exempt.txt

unit: build         ## Run the tests that don't need root
	vitest run

.PHONY: test-long test-ci suites
test: suites        ## Run the checks, the unit tests and an end-to-end test of each capability, as far as this machine allows
	@:
test-long: suites   ## Run all other tests: simulations, recorded cases and the remaining end-to-end tests
	@:
test-ci: suites     ## Run `test`, the tests of roles and of the upgrade, and some long tests that the change concerns: [BASE=commit]
	@:
# `make test test-long` is one run, with one result.
suites: build
	scripts/test.sh $(filter test test-long test-ci,$(MAKECMDGOALS))

.PHONY: release-check
release-check: build  ## Run every test file and lab that has not passed on these files: [PART=files,labs,vm] [SINCE=commit] [ONLY=test/e2e,lab] [SHARD=i/n] [SKIPS=allow] (root)
	@node test/suites/release-check.ts

.PHONY: test-durations
test-durations: node_modules  ## Record how long the long tests have taken here, so that CI knows how many fit
	node test/suites/write-durations.ts

.PHONY: demo-images
demo-images: node_modules  ## Build base images for the examples from Debian packages, and serve them on loopback as a mirror of docker.io
	node examples/images/build.ts

.PHONY: ui-screenshot
ui-screenshot: build demo-images  ## Take the picture of the web UI, docs/ui.png (root)
	FLOTILLA_TEST_MIRROR=$${FLOTILLA_TEST_MIRROR:-$$(examples/images/registry.sh url)} scripts/isolated.sh node scripts/ui-screenshot.ts

.PHONY: raft-vectors
raft-vectors: node_modules  ## Run recorded cases of other Raft implementations: [CASES=dir]
	node test/conformance/raft-vectors.ts

.PHONY: docs golden
docs: build         ## Generate the documentation of commands, errors, the API and supported keys
	node build/docs.ts

golden: build       ## Update the golden files: review the diff before you commit
	GOLDEN=write vitest run $$(grep -rl "GOLDEN" test --include=*.test.ts)

.PHONY: conformance
conformance: build  ## Compare with recorded results of Docker Compose and BuildKit: [CASES=dir] [BUILDS=all] (root for complete builds)
	scripts/conformance.sh $(CASES)

.PHONY: docker-py
docker-py: build  ## Run the integration tests of docker-py 7.2.0: DIR=its source [ONLY=pattern] (root)
	scripts/docker-py.sh '$(DIR)' '$(ONLY)'

.PHONY: differential
differential: build  ## Run random commands against Docker and Flotilla, and compare: [STORIES=compose|swarm] [SEEDS=n] [SEED=first] [JOBS=n] [MINUTES=n] [RELEASE=commit] (root)
	scripts/can-run-containers.sh >&2
	scripts/need.sh docker-registry=docker-registry >&2
	node examples/images/build.ts busybox >&2
	FLOTILLA_TEST_MIRROR=$$(examples/images/registry.sh start) \
	  node test/differential/$(if $(STORIES),stories/)main.ts

SEEDS ?= 1000
SEED ?= 1
JOBS ?= 1
.PHONY: sim
sim: node_modules  ## Simulate managers with fault injection: SEEDS=n [SEED=first] [JOBS=n]; SEEDS=1 SEED=s replays a run with its trace
	@node test/sim/main.ts $(or $(SEEDS),1000) $(or $(SEED),1) $(or $(JOBS),1)

.PHONY: sim-operators
sim-operators: build  ## Simulate what operators do to a cluster: SEEDS=n [SEED=first]; SEEDS=1 SEED=s replays a run with all its output
	@node --single-threaded-gc --min-semi-space-size=64 --max-semi-space-size=64 --heap-growing-percent=300 test/operators/main.ts $(SEEDS) $(SEED)

mounts-options = --seeds="$(if $(filter file,$(origin SEEDS)),1,$(SEEDS))" --seed="$(SEED)" --only="$(ONLY)" --steps="$(STEPS)" --files="$(FILES)" --stories="$(STORIES)" --shorten="$(SHORTEN)"

.PHONY: sim-mounts
sim-mounts: build  ## Play the stories of lab-mounts without containers: [SEEDS=1] [SEED=1] [ONLY=way,…] [STEPS=step,…] [FILES=dir] [STORIES=team|mishaps|returns] [SHORTEN=1]
	@node --single-threaded-gc --min-semi-space-size=64 --max-semi-space-size=64 --heap-growing-percent=300 test/operators/mounts/main.ts $(mounts-options)

.PHONY: sim-deployments
sim-deployments: build  ## Play stories of deployments on one node and on three: SEEDS=n [SEED=first]; SEEDS=1 SEED=s shows both plays
	@node --single-threaded-gc --min-semi-space-size=64 --max-semi-space-size=64 --heap-growing-percent=300 test/operators/deployments/main.ts $(SEEDS) $(SEED)

.PHONY: wal-crash
wal-crash: node_modules  ## Test the store's log with kill -9, a full disk and failing syncs: [KILLS=n]
	@node test/manager/store/wal-crash.ts

.PHONY: e2e
e2e: build  ## Run the end-to-end tests: [ONLY=engine/escape] [FLOTILLA_RUNTIME=crun|runc] (root)
	scripts/e2e.sh $(ONLY)

.PHONY: stress
stress: build  ## Run new and changed test files 20 times beside a busy processor: [BASE=commit] [ONLY=files] [RUNS=n]
	scripts/stress.sh $(ONLY)

.PHONY: lab labs
lab: build       ## Simulate the machines of a cluster, with a shell on each, until Ctrl-C: [NODES=3] (root)
	@node test/lab/run.ts

labs: node_modules  ## List the labs, such as lab-demo, which play stories on simulated machines (root)
	@node test/lab/run.ts --list

lab-%: build
	@node test/lab/run.ts $*

.PHONY: bench
bench: build     ## Measure what users wait for, or the named benchmarks: [ONLY=name,…] [RUNS=n] [RELEASE=commit]
	scripts/bench.sh

.PHONY: mutations
mutations: node_modules  ## Check that the tests detect each known bug: [SEEDS=maximum per bug]
	@node --stack-trace-limit=0 --single-threaded-gc --min-semi-space-size=128 --max-semi-space-size=128 test/sim/mutations.ts $(SEEDS)

EPISODES ?= 50
MANAGERS ?= 3
.PHONY: chaos
chaos: node_modules  ## Test real managers with kill -9, SIGSTOP, partitions, full disks and sync errors: EPISODES=n MANAGERS=3|5 [STORE=etcd] (root)
	$(if $(filter etcd,$(STORE)),@scripts/need.sh etcd=etcd-server etcdctl=etcd-client openssl=openssl)
	@node test/chaos/run$(if $(filter etcd,$(STORE)),-etcd).ts $(EPISODES) $(MANAGERS) $(SEED)

.PHONY: build-crash
build-crash: build  ## Kill the daemon during builds and pushes: [KILLS=n] (root)
	scripts/with-images.sh node test/chaos/build-crash.ts

.PHONY: check-arm64
check-arm64: node_modules  ## Compare native calls and the seccomp profile with the headers for arm64
	scripts/need.sh gcc=gcc /usr/aarch64-linux-gnu/include/spawn.h=libc6-dev-arm64-cross
	node test/vm/arm64-headers.ts

.PHONY: vm-test
vm-test: build demo-images  ## Run the tests in a Debian VM with cgroup v2, including power cuts: [ONLY="powercut product"] [ARCH=arm64] (root)
	VM_ARCH=$(ARCH) test/vm/run.sh $(ONLY)
