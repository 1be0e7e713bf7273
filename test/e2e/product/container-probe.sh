# Prints what a process can see of its container. It needs a busybox and a network of its own:
#   docker run --rm --network NAME busybox sh -c "$(cat container-probe.sh)"
# Up to "== machine", Docker 28.5 prints golden/container-probe-*.txt. docs/internals/conformance.md explains the rest.
try() {
  name=$1
  shift
  "$@" >/dev/null 2>&1 </dev/null && echo "$name: yes" || echo "$name: no"
}
echo '== process'
id; umask; pwd; echo "pid $$"
grep -E '^(Cap|NoNewPrivs|Seccomp:|SigBlk)' /proc/$$/status
ls /proc/self/fd | xargs
stat -L -c '%F %a %u' /proc/$$/fd/1 /proc/$$/fd/2
env | sort | sed "s/$(hostname)/NAME/"
echo '== files'
stat -c '%A %u:%g %N' / /.dockerenv /etc/mtab /etc/hosts /etc/hostname /etc/resolv.conf /dev /dev/pts/* /new /data
stat -c '%A %N' $(ls -d /dev/* | grep -v core)
awk '$2 ~ "^/(dev(/mqueue|/pts|/shm)?|proc|sys|new)$" { sub(",inode64", "", $4); print $2, $3, $4 }' /proc/mounts | sort
grep -v "$(hostname)" /etc/hosts
cat /proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/ping_group_range
echo '== permitted'
try 'raw socket' ping -c1 127.0.0.1
try 'packet socket' sh -c 'arping -c1 -w1 -I eth0 -D $(hostname -i) 2>&1 | grep -q Sent'
try 'device in the root' sh -c 'mknod /zero c 1 5 && head -c1 /zero'
try 'tun' sh -c 'mknod /dev/tun c 10 200 && ! (: </dev/tun) 2>&1 | grep -q "not permitted"'
try 'node of a block device' mknod /block b 250 250
try 'chroot' chroot / true
try 'mount' mount -t tmpfs none /tmp
try 'user namespace' unshare -U true
try 'raise the priority' renice -n -1 -p $$
try 'program in /dev/shm' sh -c 'cp /bin/busybox /dev/shm/true && /dev/shm/true'
for file in /etc/hosts /etc/hostname /etc/resolv.conf /proc/1/fd/1; do try "write $file" sh -c ": >>$file"; done
echo '== machine'
grep SigIgn /proc/$$/status
cat /proc/mounts /etc/resolv.conf /proc/self/limits /proc/self/cgroup /proc/self/oom_score_adj /proc/self/attr/current
ip address; ip route
grep . /proc/sys/net/ipv4/ip_forward /proc/sys/net/core/somaxconn /proc/sys/net/ipv6/conf/*/disable_ipv6
cat /sys/fs/cgroup/pids.max /sys/fs/cgroup/pids/pids.max
