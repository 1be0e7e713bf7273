# A real shutdown of a node of a cluster, which guest.sh sources. A second node and a visitor run in a network
# namespace of this machine. Their units are ordered before Flotilla's, so systemd stops them after it.

peer_env=(FLOTILLA_ROOT=/var/lib/peer FLOTILLA_RUN=/run/peer FLOTILLA_SOCKET=/run/peer/flotilla.sock)
on_peer() { env "${peer_env[@]}" flotilla "$@"; }
in_namespace() { systemd-run -p Before=flotilla.service -p NetworkNamespacePath=/run/netns/peer -E "PATH=$PATH" "$@"; }
both_ready() { [ "$(flotilla node ls | grep -c Ready)" = 2 ]; }

start_peer() {
  ip netns add peer && ip link add lan type veth peer name lan netns peer &&
    ip address add 192.0.2.1/24 dev lan && ip link set lan up &&
    ip -n peer address add 192.0.2.2/24 dev lan && ip -n peer link set lan up && ip -n peer link set lo up &&
    in_namespace -u peer -p Type=notify -p NotifyAccess=all -p TimeoutStartSec=10min -p Delegate=yes \
      -p PrivateMounts=no unshare --uts \
      sh -c "echo peer >/proc/sys/kernel/hostname; exec env ${peer_env[*]} flotilla daemon"
}

form_cluster() {
  local join
  join=$(flotilla swarm init --advertise-addr 192.0.2.1 | grep -o 'swarm join --token.*') &&
    on_peer $join && until_true 30 both_ready
}

# The second node can't reach the registry, so the image is one that only the cluster has.
deploy_on_peer() {
  mkdir -p /root/site/bin && cp /bin/busybox /root/site/bin/ && echo ok >/root/site/index.html
  tar -c -C /root/site . | flotilla import - site
  cat >/root/site/compose.yaml <<'YAML'
services:
  web:
    image: site
    pull_policy: never
    init: true
    command: [/bin/busybox, httpd, -f, -h, /]
    x-ingress: [{host: site.test, port: 80, tls: "off"}]
YAML
  flotilla node update --availability pause flotilla-vm && compose /root/site up -d --wait
}

drain_peer() {
  flotilla node update --availability active flotilla-vm &&
    flotilla node update --availability drain --wait peer && [ -z "$(on_peer ps -q)" ] &&
    flotilla node update --availability active peer
}

# Sets the rules for packets that reach the second node.
filter_peer() {
  ip netns exec peer nft "add table inet path; delete table inet path
    table inet path { chain in { type filter hook input priority -10; $1; }; }"
}
has_logged() { journalctl -o cat -u flotilla | grep net.path-changed | tail -n 1 | grep -q "$1"; }

probe_paths() {
  ip -d link show type wireguard | grep -q wireguard &&
    filter_peer 'udp dport 2377 drop' && until_true 20 has_logged '"isBroken":true' &&
    filter_peer 'udp length gt 1380 drop' && until_true 20 has_logged '"isBroken":false,"limitBytes":1328' &&
    filter_peer accept && until_true 20 has_logged '"isBroken":false,"limitBytes":null'
}

status_of() { curl -s -m 60 -o /dev/null -w '%{http_code}\n' -H 'Host: site.test' "http://$1"; }
all_served() { sort /run/visits | uniq -c; [ "$(sort -u /run/visits)" = 200 ]; }
failed_before_its_end() { uniq /run/health | xargs | tee /dev/stderr | grep -qx '200 503 000'; }

visit_until_stopped() {
  local is_stopped='' is_last=''
  trap is_stopped=1 TERM
  while [ -z "$is_last" ]; do
    is_last=$is_stopped
    status_of 192.0.2.2 >>/run/visits
    status_of 192.0.2.1/.well-known/flotilla/health >>/run/health
    sleep 1
  done
  exec >/dev/console
  echo
  check "none of $(wc -l </run/visits) requests through the other node fails, during or after the shutdown" all_served
  check 'the health path fails before the proxy stops' failed_before_its_end
  say end
}

shutdown_in_cluster() {
  check 'a second node starts' start_peer
  check 'it joins' form_cluster
  check 'it runs a site' deploy_on_peer
  check "the probes of the kernel's WireGuard notice a broken path and a narrow one" probe_paths
  check 'a drain waits until the site has left it' drain_peer
  { declare -f; echo visit_until_stopped; } >/run/visitor.sh
  in_namespace -u visitor -p After=peer.service -p KillMode=mixed bash /run/visitor.sh
  until_true 30 test -s /run/health
  systemctl reboot
  sleep infinity
}
