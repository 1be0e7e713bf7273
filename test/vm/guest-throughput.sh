# The checks of guest.sh that measure the kernel's WireGuard, with the iperf3 that run.sh puts on the second disk.

throughput() {
  local rates
  if ! rates=$(PATH=/flotilla/iperf3:$PATH LD_LIBRARY_PATH=/flotilla/iperf3 node test/bench/overlay-encrypted.ts 3 direct); then
    say 'FAILED the throughput of an encrypted network is measured'
    return
  fi
  node -e '
    const { isInKernel, overlay, bare } = JSON.parse(process.argv[1]);
    const ratio = overlay / bare;
    console.log(`vm: ${isInKernel ? "ok" : "FAILED"} the kernel has WireGuard`);
    console.log(`vm: ${ratio >= 0.85 ? "ok" : "FAILED"} one TCP stream between containers gets ${overlay.toFixed(3)} ` +
      `Gbit/s, a bare WireGuard link ${bare.toFixed(3)}: ${ratio.toFixed(2)}, and at least 0.85 is needed`);
  ' "$rates"
}
