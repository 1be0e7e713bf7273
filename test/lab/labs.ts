/** The variables of the call of make, such as ONLY. */
type Variables = Readonly<Record<string, string | undefined>>;

/** A story on simulated machines. `make lab-NAME` runs it. */
export type LabRow = {
  /** For `make labs`. */
  readonly help: string;
  /** The arguments of scripts/need.sh. */
  readonly needs?: readonly string[];
  /** Recipes of examples/images, in addition to the usual ones. */
  readonly images?: readonly string[];
  /** Its script gets the path of libfaketime as the last argument. */
  readonly hasFakeClock?: true;
  readonly needsDocker?: true;
  /** The variables with which `make release-check` shortens it. */
  readonly short?: readonly string[];
  /** It judges times or fills the processors, so `make release-check` runs nothing beside it. */
  readonly isAlone?: true;
} & (
  | {
      /** A file in this directory. Its first argument is the address of the registry. */
      readonly script: string;
      readonly args?: (given: Variables) => readonly string[];
    }
  | {
      /** End-to-end tests, which run their long form if `variable` is `all`. ONLY is a pattern for their names. */
      readonly tests: string;
      readonly variable: string;
    }
);

const only = ({ ONLY = '' }: Variables): string[] => [ONLY];
const flags =
  (...names: string[]) =>
  (given: Variables): string[] =>
    names.map((name) => `--${name}=${given[name.toUpperCase()] ?? ''}`);

const curl = 'curl=curl';
const haproxy = '/usr/sbin/haproxy=haproxy';
const etcd = ['etcd=etcd-server', 'etcdctl=etcd-client', 'openssl=openssl'];
const badLinks = ['vde_switch=vde-switch', 'wirefilter=vde-wirefilter'];
const faults = [
  curl,
  ...badLinks,
  'mkfs.ext4=e2fsprogs',
  'pgrep=procps',
  'knotd=knot',
  'nsupdate=bind9-dnsutils',
];

/** `make lab`, which only opens machines. */
export const emptyLab: LabRow = { help: '', script: 'main.ts', args: ({ NODES }) => [NODES || '3'] };

export const labs: Readonly<Record<string, LabRow>> = {
  soak: {
    help: 'Deploy and inject faults on five machines, and check that nothing keeps growing: [MINUTES=120] [SEED=1]',
    script: 'soak.ts',
    args: ({ MINUTES, SEED }) => [MINUTES || '120', SEED || '1'],
    needs: faults,
    hasFakeClock: true,
    short: ['MINUTES=12'],
  },
  week: {
    help: "Play a company's week of pushes, rollbacks and a bad night on three machines: [ONLY=night|weekend] [KEEP=1]",
    script: 'week.ts',
    needs: [curl, haproxy, 'git=git', 'ssh-keygen=openssh-client'],
  },
  demo: {
    help: 'Deploy the examples on five machines, update under load, lose nodes, promote a copy, and restore: [STORE=etcd]',
    script: 'demo.ts',
    args: ({ STORE }) => [STORE || 'embedded'],
    needs: process.env['STORE'] === 'etcd' ? etcd : [],
  },
  standby: {
    help: 'Cut the power of either node at each step of a standby copy, and check two databases: [ONLY=source-pause,…]',
    script: 'standby.ts',
    args: only,
    short: ['ONLY=source-pause,standby-seal'],
  },
  patroni: {
    help:
      'Cut the power and the links of a PostgreSQL with Patroni, push, replace a server, and restore: ' +
      '[ROUNDS=10] [ONLY=cuts,push,replace,restore] [KEEP=1]',
    script: 'patroni/main.ts',
    args: ({ ROUNDS, ONLY }) => [ROUNDS || '10', ONLY ?? ''],
    needs: [curl, 'git=git'],
    images: ['patroni'],
    short: ['ROUNDS=1'],
    isAlone: true,
  },
  database: {
    help:
      'Take an added PostgreSQL through backups, a reboot, an upgrade with power cuts, and to Patroni: ' +
      '[ONLY=rescue,reboot,upgrade,patroni] [CUTS=pattern] [FROM=commit] [KEEP=1]',
    script: 'database/main.ts',
    args: flags('only', 'cuts', 'from'),
    needs: [haproxy, 'git=git'],
    images: ['postgres-18', 'patroni'],
    short: ['CUTS=Loading'],
  },
  import: {
    help: 'Import from the real Docker, with a power cut and Ctrl-C at each step: [ONLY=name,…]',
    script: 'import/main.ts',
    args: only,
    needsDocker: true,
    short: ['ONLY=project,containers,stack'],
  },
  mounts: {
    help:
      'Play random stories of deployments, and check the files, variables and routes after each step: ' +
      '[SEEDS=1] [SEED=1] [ONLY=way,…] [STEPS=step,…] [FILES=dir] [STORIES=team|mishaps|returns] [FROM=commit] [RELEASE=commit]',
    script: 'mounts/main.ts',
    args: (given) =>
      flags(
        'seeds',
        'seed',
        'only',
        'steps',
        'files',
        'stories',
        'from',
        'release',
      )({ SEEDS: '1', SEED: '1', ...given }),
    needs: ['git=git'],
    short: ['SEEDS=2'],
  },
  kubernetes: {
    help: 'Run the manifests of examples/fullstack in a real Kubernetes with one node',
    script: 'kubernetes.ts',
    needs: [
      curl,
      ...etcd,
      'iptables=iptables',
      'containerd=containerd',
      'runc=runc',
      '/usr/lib/cni/ptp=containernetworking-plugins',
    ],
  },
  apps: {
    help: 'Import five real applications from Docker; spread, update, reboot and restore them; recover a company: [ONLY=name,…]',
    script: 'apps/main.ts',
    args: only,
    needs: [curl, 'mkfs.ext4=e2fsprogs'],
    images: ['mariadb', 'wordpress', 'rabbitmq', 'eclipse-mosquitto', 'prometheus'],
    needsDocker: true,
    short: ['ONLY=wordpress'],
  },
  'first-hour': {
    help: 'Take Express, Django, Vite and Next.js from a fresh repository to HTTPS, PostgreSQL and a proved backup: [ONLY=name,…]',
    script: 'first-hour/main.ts',
    args: only,
    needs: [curl, haproxy, 'git=git', 'pebble=pebble'],
    images: ['python'],
    needsDocker: true,
    short: ['ONLY=express'],
  },
  networks: {
    help: 'Run clusters with broken paths, NAT and changing addresses: [ONLY=name,…]',
    script: 'networks/main.ts',
    args: only,
    needs: [curl, haproxy, ...badLinks, '/usr/sbin/sshd=openssh-server', 'sudo=sudo'],
    hasFakeClock: true,
    short: ['ONLY=paths,nat'],
  },
  backups: {
    help: 'Cut the power of either node at each step of a backup and of a restore: [ONLY=pattern]',
    tests: 'test/e2e/cluster/backup-power',
    variable: 'CUTS',
    short: ['ONLY=Uploaded|Kept'],
  },
  recovery: {
    help: "Restore the manual's databases from an S3 server on an empty machine: [ONLY=pattern]",
    tests: 'test/e2e/product/recovery',
    variable: 'RECOVERY',
  },
  problems: {
    help: 'Cause each kind of problem on three machines, and time the alarms: [ONLY=alarms]',
    tests: 'test/e2e/cluster/problems',
    variable: 'PROBLEMS',
    short: ['ONLY=alarms'],
  },
  routes: {
    help: 'Update three applications behind a load balancer, with a wildcard certificate, under load',
    script: 'routes.ts',
    needs: [curl, haproxy, 'htpasswd=apache2-utils', 'pebble=pebble', 'lego=lego', 'knotd=knot'],
  },
  faults: {
    help:
      'Cause faults on three machines, and judge status and alarms by what a visitor sees: ' +
      '[MINUTES=30] [FAULTS=n] [SEED=1] [ONLY=name,…] [RELEASE=commit]',
    script: 'faults.ts',
    args: (given) => flags('minutes', 'faults', 'seed', 'only', 'release')({ SEED: '1', ...given }),
    needs: faults,
    hasFakeClock: true,
    short: ['FAULTS=3'],
    isAlone: true,
  },
  restarts: {
    help: 'Restart five daemons in turn, under load and with busy cores: [ROUNDS=10] [BURNERS=one for each core]',
    script: 'restarts.ts',
    args: ({ ROUNDS, BURNERS }) => [ROUNDS || '10', ...(BURNERS ? [BURNERS] : [])],
    needs: [curl],
    short: ['ROUNDS=1'],
    isAlone: true,
  },
  limits: {
    help: 'Try every limit on three managers, and print their longest pauses: [ONLY=name,…]',
    script: 'limits.ts',
    args: ({ ONLY }) => (ONLY ? [ONLY] : []),
    short: ['ONLY=secrets,services'],
    isAlone: true,
  },
};
