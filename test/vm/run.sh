#!/bin/bash
# Boots a Debian machine with cgroup v2 and tests Flotilla in it, including a power cut while the example runs.
# Last line: N passed, N failed.
#   run.sh [CHECK…]   runs these groups of checks (see the end of this file), or all except `throughput`
#   VM_ACCEL (kvm if /dev/kvm works, otherwise tcg)   VM_MEMORY (4G)   VM_CPUS (2)   VM_SUITE (trixie)
#   VM_ARCH (amd64): with arm64, the checks are `basics native encrypted` by default
#   VM_DIR (/var/cache/flotilla/vm)   VM_LIMIT: seconds for each boot (14400)
#   RELEASE (4316e418): the commit whose package `upgrade` begins with
#   VM_TESTS: words for vitest instead of a suite's directory, such as files or `test/e2e/product --shard=1/2`
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=${VM_DIR:-/var/cache/flotilla/vm}
suite=${VM_SUITE:-trixie}
images=${DEMO_IMAGES_DIR:-/var/cache/flotilla/demo-images}
limit=${VM_LIMIT:-14400}
arch=${VM_ARCH:-amd64}
modules=node_modules
case $arch in
  amd64)
    emulator=qemu-system-x86_64 machine=q35 console=ttyS0 emulated=Nehalem disk=$dir/$suite.ext4
    needed=(qemu-system-x86_64=qemu-system-x86)
    all='package upgrade setup tutorial rootless lima no-memory systemd watchdog shutdown'
    all+=' commands powercut plain plain-powercut engine product network'
    ;;
  arm64)
    emulator=qemu-system-aarch64 machine=virt console=ttyAMA0 emulated=cortex-a72 disk=$dir/$suite-arm64.ext4
    needed=(qemu-system-aarch64=qemu-system-arm qemu-aarch64-static=qemu-user-static arch-test=arch-test)
    all='basics native encrypted'
    modules=$dir/arm64/node_modules images=$dir/arm64/demo-images
    ;;
  *) echo "ARCH is amd64 or arm64, not $arch" >&2; exit 2 ;;
esac
checks=("$@")
[ ${#checks[@]} -gt 0 ] || read -ra checks <<<"$all"
[ "$(id -u)" = 0 ] || { echo "creating the machine's disk needs root: sudo make vm-test" >&2; exit 1; }

missing=()
for pair in "${needed[@]}" mmdebstrap=mmdebstrap dpkg-scanpackages=dpkg-dev mke2fs=e2fsprogs; do
  command -v "${pair%%=*}" >/dev/null || missing+=("${pair#*=}")
done
if [ ${#missing[@]} -gt 0 ]; then
  echo "installing ${missing[*]}" >&2
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
fi

mkdir -p "$dir"
export VM_SUITE=$suite VM_ARCH=$arch
if [ "$arch" = amd64 ]; then
  test/vm/image.sh "$disk"
else
  test/vm/with-arm64.sh test/vm/image.sh "$disk"
  test/vm/with-arm64.sh test/vm/arm64-parts.sh "$dir/arm64"
fi

# In a virtual machine, /dev/kvm may exist but not work: try to boot a kernel.
kvm_boots() {
  [ -w /dev/kvm ] || return 1
  timeout 15 $emulator -accel kvm -machine $machine -cpu host -m 512M -display none -nodefaults -no-reboot \
    -serial stdio -kernel "$disk.vmlinuz" -append "console=$console panic=-1" </dev/null 2>/dev/null |
    grep -q -m 1 'Linux version'
}
accel=${VM_ACCEL:-}
if [ -z "$accel" ]; then if kvm_boots; then accel=kvm; else accel=tcg; fi; fi
# qemu translates a program again for each address that it is loaded at, and vector instructions and the guards against
# speculation are slow to emulate. On a busy host, the kernel's check of its timer fails, and systemd's limits are too short.
case $accel in
  kvm) cpu=host words= ;;
  *) cpu=$emulated words='norandmaps mitigations=off no_timer_check systemd.default_device_timeout_sec=900 systemd.default_timeout_start_sec=900' ;;
esac
tests=${VM_TESTS:-}
words+=" vm.tests=${tests// /,}"

work=$(mktemp -d "$dir/run-XXXXXX")
qemu= helpers=() devices=()
cleanup() { kill -9 $qemu "${helpers[@]}" 2>/dev/null || true; rm -rf "$work"; }
trap cleanup EXIT

# The second disk: this checkout with its changes and packages, and the images of the registry.
mkdir -p "$work/flotilla/checkout" "$work/flotilla/demo-images"
git ls-files -z -co --exclude-standard | xargs -0 ls -d 2>/dev/null | grep -v '^node_modules$' |
  tar -c -T - | tar -x -C "$work/flotilla/checkout"
cp -a dist "$work/flotilla/checkout/"
# Without vitest's cache, which is larger than all packages.
mkdir "$work/flotilla/checkout/node_modules"
tar -c -C "$modules/" --exclude=./.vitest-cache . | tar -x -C "$work/flotilla/checkout/node_modules"
# As after an installation, so that `make` installs nothing.
touch "$work/flotilla/checkout/node_modules"
for generated in src/*/generated; do if [ -d "$generated" ]; then cp -a --parents "$generated" "$work/flotilla/checkout/"; fi; done
cp -a "$images/registry" "$images"/*.stamp "$work/flotilla/demo-images/"
# The images contain this machine's certificates, and are built again where those are different.
cp /etc/ssl/certs/ca-certificates.crt "$work/flotilla/" 2>/dev/null || true
rm -f "$work/flotilla/demo-images/registry/pid" "$work/flotilla/demo-images/registry/log"
if [[ " ${checks[*]} " =~ \ (package|upgrade|tutorial|rootless|lima|basics)\  ]]; then
  "$(packaging/find-node.sh)" build/share.ts
  PACKAGE_FORMATS=deb PACKAGE_LEVEL=1 packaging/build.sh "$work/flotilla" "$arch" >/dev/null
fi
if [[ " ${checks[*]} " == *" upgrade "* ]]; then
  release=${RELEASE:-4316e418}
  program=$(scripts/build-release.sh "$release")
  git archive "$release" docs | tar -x -C "${program%/bin/*}"
  PACKAGE_FORMATS=deb PACKAGE_LEVEL=1 "${program%/bin/*}/packaging/build.sh" "$work/flotilla/former" "$arch" >/dev/null
fi
if [[ " $* " == *" throughput "* ]]; then
  scripts/need.sh iperf3=iperf3
  mkdir "$work/flotilla/iperf3"
  cp "$(command -v iperf3)" $(ldd "$(command -v iperf3)" | grep -oE '/\S+/lib(iperf|sctp)\S+') "$work/flotilla/iperf3/"
fi
mke2fs -q -t ext4 -L flotilla -d "$work/flotilla" "$work/flotilla.ext4" 3G
rm -rf "$work/flotilla"

boot() {  # boot JOB [KERNEL WORDS]: starts the machine; its console goes to $work/console
  : >"$work/console"
  shown=0
  local processors=(-smp "${VM_CPUS:-2}")
  # The end-to-end tests have deadlines of their own. An emulated machine meets them if its clock counts instructions.
  # Its throughput then doesn't depend on this machine's load, either.
  if [ "$accel" != kvm ] && [[ $1 =~ ^(engine|product|native|network|encrypted|throughput|shutdown)$ ]]; then
    processors=(-smp 1 -icount shift=0)
  fi
  $emulator -accel "$accel" -machine $machine -cpu "$cpu" "${processors[@]}" -m "${VM_MEMORY:-4G}" "${devices[@]}" \
    -display none -nodefaults -no-reboot -serial "file:$work/console" \
    -kernel "$disk.vmlinuz" -initrd "$disk.initrd" \
    -append "root=/dev/vda rw console=$console panic=-1 loglevel=4 systemd.show_status=0 vm.accel=$accel vm.job=$1 $words ${2:-}" \
    -drive "file=$work/root.ext4,if=virtio,format=raw,cache=writeback" \
    -drive "file=$work/flotilla.ext4,if=virtio,format=raw,cache=writeback" &
  qemu=$!
}

# Shows the rest of the console until a line matches. Fails if the machine exits before, or the time is over.
watch() {  # watch PATTERN
  local lines has_matched end=$((SECONDS + limit))
  while :; do
    # Before the lines are counted, so that none before the match is left out.
    has_matched=$(grep -cE "$1" "$work/console" || true)
    lines=$(wc -l <"$work/console")
    if [ "$lines" -gt "$shown" ]; then
      sed -n "$((shown + 1)),${lines}p" "$work/console" | tr -d '\r' | tee -a "$work/all"
      shown=$lines
    fi
    if [ "$has_matched" -gt 0 ]; then return 0; fi
    if ! kill -0 "$qemu" 2>/dev/null; then return 1; fi
    if [ $SECONDS -gt $end ]; then
      echo "vm: FAILED the machine did not finish within $limit s" | tee -a "$work/all"
      return 1
    fi
    sleep 0.2
  done
}

off() { kill -9 "$qemu" 2>/dev/null || true; wait "$qemu" 2>/dev/null || true; qemu=; }

ids() { sed -n 's/^vm: containers //p' "$work/console" | tr -d '\r'; }  # of the containers in the machine

session() {  # session NAME JOB [KERNEL WORDS]: a boot that ends by itself
  echo "== $1 ($accel)"
  local began=$SECONDS
  boot "$2" "${3:-}"
  watch '^vm: end' || echo "vm: FAILED $1: the machine exited too early" | tee -a "$work/all"
  off
  echo "== $1: $((SECONDS - began)) s"
}

# Kills the machine while the example runs, and boots it again from the same disks.
power_cut() {  # power_cut NAME [KERNEL WORDS]
  echo "== $1 ($accel)"
  boot before-cut "${2:-}"
  watch '^vm: cut now' || echo "vm: FAILED $1: the machine exited too early" | tee -a "$work/all"
  off
  session "$1, and the boot after it" after-cut "${2:-} vm.ids=$(ids)"
}

# The machine reboots by itself, which ends qemu, and boots again from the same disks.
reboot() {  # reboot NAME
  echo "== $1 ($accel)"
  local began=$SECONDS
  boot service
  watch '^vm: rebooting' || echo "vm: FAILED $1: the machine exited too early" | tee -a "$work/all"
  watch '^vm: nothing more' || true
  off
  echo "== $1: $((SECONDS - began)) s"
  session "$1, after its reboot" after-reboot "vm.ids=$(ids)"
}

. test/vm/lima.sh
. test/vm/rented.sh
plain=init=/usr/local/sbin/plain-init
: >"$work/all"
for check in "${checks[@]}"; do
  cp --sparse=always "$disk" "$work/root.ext4" # each group starts with a new machine
  case $check in
    package) session 'the Debian package' package ;;
    upgrade) session "an upgrade from a release's package" upgrade ;;
    setup) rented ;;
    tutorial) session 'the tutorial' tutorial ;;
    rootless) session 'without root' rootless ;;
    lima) lima ;;
    basics) session 'the package and the examples' basics ;;
    native) session 'tests of system calls' native ;;
    no-memory) session 'without the memory controller' no-memory cgroup_disable=memory ;;
    systemd) reboot 'the service' ;;
    shutdown) session 'the shutdown of a node' shutdown ;;
    watchdog) session 'the watchdog' watchdog ;;
    commands) session 'commands under systemd' commands ;;
    plain) session 'without systemd' commands "$plain" ;;
    engine) session 'tests of the engine' engine ;;
    product) session 'tests of the product' product ;;
    network) session 'tests of the network between nodes' network ;;
    encrypted) session 'an encrypted network between two nodes' encrypted ;;
    throughput) session "the throughput of the kernel's WireGuard" throughput ;;
    powercut) power_cut 'a power cut' ;;
    plain-powercut) power_cut 'a power cut without systemd' "$plain" ;;
    *)
      echo "unknown check $check; see the end of $0" >&2
      exit 2
      ;;
  esac
done
failed=$(grep -c '^vm: FAILED' "$work/all" || true)
passed=$(grep -c '^vm: ok' "$work/all" || true)
echo "$passed passed, $failed failed"
[ "$passed" -gt 0 ] && [ "$failed" = 0 ]
