# Starts a member of etcd. One with an empty volume takes the place of the lost member with its name.
set -eu -o pipefail
name=$(hostname)
url=http://$name:2380
others=$(printf '%s\n' etcd1 etcd2 etcd3 | grep -vx "$name")
state=existing

ask() { etcdctl --command-timeout 5s --endpoints "$other:2379" "$@"; }

# Fails unless the two other members have a quorum.
rejoin() {
  for other in $others; do
    ask endpoint health 2>/dev/null || continue
    entry=$(ask member list | { grep -F "$url" || true; }) || return
    # A member that has never started has no address for clients, and nothing to forget.
    case $entry in
      *:2379*) ask member remove "${entry%%,*}" || return ;;
      ?*) return 0 ;;
    esac
    ask member add "$name" --peer-urls "$url"
    return
  done
  return 1
}

# Both other containers run, and neither has ever been part of a cluster.
is_first_start() {
  for other in $others; do
    # With the exit code 7, the host exists and refuses the connection.
    members=$(curl -s -m 3 "$other:2380/members") || [ $? = 7 ] || return
    [[ $members != *:2379* ]] || return
  done
}

if [ ! -d /data/member ]; then
  echo "$name has no data, and waits for the other members"
  # A member that is only restarting also refuses connections, but not for this long.
  looks=0
  while sleep 1; do
    if is_first_start; then looks=$((looks + 1)); elif rejoin; then break; else looks=0; fi
    [ $looks -lt 10 ] || { state=new; break; }
  done
fi

exec etcd --name "$name" --data-dir /data --log-level warn \
  --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls "$url" \
  --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls "http://$name:2379" \
  --initial-cluster etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380 \
  --initial-cluster-state $state \
  --heartbeat-interval 200 --election-timeout 2000 --auto-compaction-retention 1
