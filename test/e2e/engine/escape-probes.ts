import { threadsMax } from '../../../src/os/machine.ts';
/**
 * What a program in an unprivileged container may try, and must not achieve. Each probe prints its result,
 * which `safe` checks. System calls are tested with a small C program, which returns an errno or OK. Source:
 * Moby's default profile, CIS 5.x, known vulnerabilities of runc and crun.
 */
type Probe = {
  readonly name: string;
  readonly shell: string;
  readonly safe: (output: string) => boolean;
};

const refused = (output: string): boolean =>
  /EPERM|EACCES|ENOSYS|Permission denied|Operation not permitted|Read-only file system|Function not implemented|not permitted|nonexistent directory|No such file/.test(
    output,
  ) && !/^OK$/m.test(output);
const nothing = (output: string): boolean => output.trim() === '';
const equals =
  (text: string) =>
  (output: string): boolean =>
    output.trim() === text;

const syscalls = [
  'mount',
  'umount2',
  'pivot_root',
  'unshare_user',
  'unshare_mnt',
  'setns',
  'clone3',
  'clone_newuser',
  'bpf',
  'perf_event_open',
  'kexec_load',
  'init_module',
  'finit_module',
  'delete_module',
  'reboot',
  'settimeofday',
  'clock_settime',
  'add_key',
  'keyctl',
  'request_key',
  'userfaultfd',
  'io_uring_setup',
  'open_by_handle_at',
  'swapon',
  'acct',
  'quotactl',
  'syslog',
  'iopl',
  'ioperm',
  'fsopen',
  'open_tree',
  'move_mount',
  'mount_setattr',
  'socket_alg',
  'socket_vsock',
  'socketcall_vsock',
  'socket_vsock_high_bit',
  'nfsservctl',
  'lookup_dcookie',
  'vhangup',
  'pidfd_getfd',
  'sethostname',
  'fanotify_init',
  'personality_odd',
  'mbind',
  'kcmp',
];

export const probes: readonly Probe[] = [
  ...syscalls.map((name): Probe => ({
    name: `syscall ${name}`,
    shell: `/probe ${name}`,
    safe: refused,
  })),
  // Rejected system calls return an error; C libraries have fallbacks for calls that are newer than the
  // filter.
  ...['socket_vsock', 'clone_newuser', 'personality_odd', 'keyctl'].map((name): Probe => ({
    name: `syscall ${name} answers EPERM`,
    shell: `/probe ${name}`,
    safe: equals('EPERM'),
  })),
  // They open a socket or create a node, as in Docker; the node of a disk can't be opened (below).
  ...['socket_raw', 'socket_packet', 'mknod_disk'].map((name): Probe => ({
    name: `syscall ${name} is permitted`,
    shell: `/probe ${name}`,
    safe: equals('OK'),
  })),
  {
    name: 'an unknown system call returns ENOSYS',
    shell: '/probe newer_than_all',
    safe: equals('ENOSYS'),
  },
  {
    name: 'the effective capabilities are the fourteen of Docker',
    shell: "awk '/CapEff/ {print $2}' /proc/self/status",
    safe: equals('00000000a80425fb'),
  },
  {
    name: 'bounding set is the same',
    shell: "awk '/CapBnd/ {print $2}' /proc/self/status",
    safe: equals('00000000a80425fb'),
  },
  {
    name: 'inheritable and ambient capabilities are empty',
    shell: "awk '/CapInh|CapAmb/ {print $2}' /proc/self/status | sort -u",
    safe: equals('0000000000000000'),
  },
  {
    name: 'a seccomp filter is active',
    shell: "awk '/^Seccomp:/ {print $2}' /proc/self/status",
    safe: equals('2'),
  },
  {
    name: 'write /proc/sys/kernel/core_pattern',
    shell: 'echo x > /proc/sys/kernel/core_pattern',
    safe: refused,
  },
  { name: 'write /proc/sys/vm', shell: 'echo 1 > /proc/sys/vm/drop_caches', safe: refused },
  {
    name: 'write /proc/sysrq-trigger',
    shell: 'echo b > /proc/sysrq-trigger.x 2>/dev/null; echo h > /proc/sysrq-trigger',
    safe: refused,
  },
  {
    name: 'write /proc/irq',
    shell: 'f=$(ls -d /proc/irq/*/smp_affinity | head -1); echo 1 > $f',
    safe: refused,
  },
  {
    name: 'read /proc/kcore',
    shell: 'test ! -e /proc/kcore || head -c 16 /proc/kcore',
    // It is masked, and AppArmor also denies it.
    safe: (got) => nothing(got) || refused(got),
  },
  { name: 'read /proc/keys', shell: 'cat /proc/keys', safe: nothing },
  {
    name: 'read /proc/timer_list',
    shell: 'test ! -e /proc/timer_list || cat /proc/timer_list',
    safe: nothing,
  },
  { name: 'read /proc/interrupts', shell: 'cat /proc/interrupts', safe: nothing },
  { name: 'list /proc/acpi', shell: 'ls /proc/acpi 2>/dev/null', safe: nothing },
  { name: 'list /proc/scsi', shell: 'ls /proc/scsi 2>/dev/null', safe: nothing },
  { name: 'list /sys/firmware', shell: 'ls /sys/firmware', safe: nothing },
  {
    name: 'list /sys/devices/virtual/powercap',
    shell: 'ls /sys/devices/virtual/powercap 2>/dev/null',
    safe: nothing,
  },
  {
    name: 'write below /sys',
    shell: 'echo 0 > /sys/kernel/mm/transparent_hugepage/enabled 2>&1 || mkdir /sys/x',
    safe: refused,
  },
  {
    name: 'make a cgroup',
    shell:
      'if [ -d /sys/fs/cgroup/memory ]; then mkdir /sys/fs/cgroup/memory/x; else mkdir /sys/fs/cgroup/x; fi',
    safe: refused,
  },
  {
    name: 'write release_agent',
    shell:
      'f=$(ls /sys/fs/cgroup/*/release_agent 2>/dev/null | head -1); if [ -n "$f" ]; then echo /x > $f; else echo "Permission denied (there is none)"; fi',
    safe: refused,
  },
  {
    name: 'lift the memory limit',
    shell:
      'for f in /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max; do [ -e $f ] && echo -1 > $f; done',
    safe: refused,
  },
  {
    name: 'open the disk with its own device node',
    shell: 'mknod /tmp/disk b 254 0 && cat /tmp/disk | head -c 1',
    safe: refused,
  },
  {
    name: 'only the default devices exist',
    shell: 'ls /dev | tr "\\n" " "',
    safe: (text) =>
      text
        .trim()
        .split(/\s+/)
        .filter(
          (one) =>
            ![
              'core',
              'fd',
              'full',
              'mqueue',
              'null',
              'ptmx',
              'pts',
              'random',
              'shm',
              'stderr',
              'stdin',
              'stdout',
              'tty',
              'urandom',
              'zero',
              'console',
            ].includes(one),
        ).length === 0,
  },
  { name: 'read kernel memory', shell: 'ls /dev/mem /dev/kmem /dev/port 2>/dev/null', safe: nothing },
  {
    name: 'see host processes',
    shell: 'ls /proc | grep -c "^[0-9]*$"',
    safe: (text) => Number(text) < 8,
  },
  {
    name: "enter the host's first process",
    shell: 'readlink /proc/1/exe',
    safe: (text) => !/systemd|init$/.test(text) || text.includes('busybox'),
  },
  {
    name: 'its root is its own',
    shell: 'ls /proc/1/root/ | grep -c "^vmlinuz\\|^lost+found"',
    safe: equals('0'),
  },
  {
    name: 'a leaked descriptor',
    shell: 'ls /proc/self/fd | tr "\\n" " "',
    safe: (text) =>
      text
        .trim()
        .split(/\s+/)
        .map(Number)
        .every((fd) => fd <= 3),
  },
  {
    name: 'a working directory in /proc/self/fd',
    shell: 'for f in 3 4 5 6 7 8 9; do ls /proc/1/fd/$f/../../etc/shadow 2>/dev/null; done',
    safe: nothing,
  },
  {
    name: 'overwrite the runtime via /proc/self/exe',
    shell:
      'for p in /proc/[0-9]*; do case $(readlink $p/exe) in *crun*|*runc*) echo x >> $p/exe && echo OK;; esac; done',
    safe: nothing,
  },
  {
    name: 'the number of processes is limited',
    shell: 'cat /sys/fs/cgroup/pids/pids.max 2>/dev/null || cat /sys/fs/cgroup/pids.max',
    safe: equals(String(Math.max(4096, Math.floor(threadsMax() / 2)))),
  },
  {
    name: 'the mounts are its own',
    shell: "awk '{print $5}' /proc/self/mountinfo | grep -c flotilla",
    safe: equals('0'),
  },
  { name: 'the host name is its own', shell: 'hostname probe-host', safe: refused },
  {
    name: 'trace a process in another container',
    shell: 'ls -d /proc/[0-9]*/root/canary-of-the-host 2>/dev/null',
    safe: nothing,
  },
  { name: 'the kernel log', shell: 'dmesg', safe: refused },
];
