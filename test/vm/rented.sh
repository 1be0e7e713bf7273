# The suite `setup`, which run.sh sources. The machine is a newly rented server, and the laptop is on this host.

rented() {
  echo "== setup from a Mac ($accel)"
  local mac port=${VM_SSH_PORT:-22022}
  # The laptop's user can't enter $work.
  mac=$(mktemp -d /var/tmp/mac-XXXXXX)
  devices=(-nic "user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:$port-:22,hostfwd=tcp:127.0.0.1:18443-:443")
  ssh-keygen -q -N '' -t ed25519 -f "$mac/key"
  boot setup "vm.key=$(cut -d' ' -f2 "$mac/key.pub")"
  devices=()
  if test/vm/mac-laptop.sh make "$mac" && watch '^vm: end'; then
    (from_mac "$mac") 2>&1 | tee -a "$work/all" || true
  else
    echo "vm: FAILED setup from a Mac: the laptop or the machine did not start" | tee -a "$work/all"
  fi
  off
  rm -rf "$mac"
}

from_mac() {
  local mac=$1 home=$1/home out
  set +e
  laptop() { test/vm/mac-laptop.sh run "$mac" "cd shop; $*" </dev/null; }
  server() {
    ssh -F none -p "$port" -i "$mac/key" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error \
      root@127.0.0.1 "$*" </dev/null
  }
  check() {
    if out=$("${@:2}" 2>&1); then echo "vm: ok $1"; else printf 'vm: FAILED %s\n%s\n' "$1" "$(tail -n 30 <<<"$out")"; fi
  }
  soon() { for _ in $(seq 900); do "$@" && return; sleep 1; done; return 1; }
  logins() { server 'journalctl -u ssh -o cat | grep -c "^Accepted publickey for ada"'; }
  serves() { curl -sk -m 20 --connect-to ::127.0.0.1:18443 https://shop.localhost | grep -x 'the shop'; }

  mkdir -p "$home/shop"
  echo 'the shop' >"$home/shop/index.html"
  printf 'FROM busybox\nCOPY index.html /www/\nEXPOSE 80\nCMD ["httpd", "-f", "-h", "/www"]\n' >"$home/shop/Dockerfile"
  chmod 600 "$mac/key"
  cp -p "$mac/key" "$home/.ssh/id_ed25519"
  printf '%s\n' 'Host rented' 'HostName 127.0.0.1' "Port $port" 'StrictHostKeyChecking accept-new' \
    'ControlMaster auto' 'ControlPath ~/.ssh/shared' 'ControlPersist 30m' >"$home/.ssh/config"

  check 'the user has a shared connection from before' laptop ssh ada@rented true
  laptop flotilla setup ada@rented >"$mac/first" 2>&1 &
  local first=$!
  check "setup says that it waits for apt's lock" soon grep 'waiting for apt-get' "$mac/first"
  server touch /run/apt-may-end
  wait $first
  check 'setup is interrupted just before it enables the service' \
    eval "server test -e /run/interrupted-systemctl || { cat $mac/first; false; }"
  local before=$(logins)
  check 'the same command completes it' laptop flotilla setup ada@rented
  check 'it has logged in twice' test $(($(logins) - before)) = 2
  check 'systemd runs the daemon, also after a reboot' server 'systemctl is-active flotilla && systemctl is-enabled flotilla'
  check 'deploy starts the site and its database' laptop flotilla deploy --with postgres
  check 'the database answers' laptop flotilla exec db pg_isready
  check 'the site gets a domain' laptop flotilla domain add shop.localhost
  check 'the site answers over HTTPS' soon serves
  before=$(server flotilla ps -q)
  check 'the laptop upgrades the server' laptop flotilla setup --upgrade ada@rented
  check 'its containers still run' test "$(server flotilla ps -q)" = "$before"
  check 'the site still answers' serves
  laptop ssh -O exit ada@rented 2>/dev/null
}
