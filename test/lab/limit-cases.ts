import { randomBytes } from 'node:crypto';
import { limits } from '../../src/base/limits.ts';

/** An application at a limit, or above it. */
export type LimitCase = {
  /** The compose file and the files next to it. Another `version` is an update of the application. */
  readonly files: (version: number) => Readonly<Record<string, string | Uint8Array>>;
  /** What `up` has to fail with; absent: it succeeds. */
  readonly refusal?: RegExp;
  /** No node can run its containers: there are more of them than this machine could start. */
  readonly isUnplaced?: true;
  /** One of its services; absent: `one`. */
  readonly serviceName?: string;
};

const sleeper = { image: 'busybox', command: ['sleep', '9999'], stop_grace_period: '0s' };
const nowhere = { placement: { constraints: ['node.labels.none==1'] } };

function numbered<T>(count: number, prefix: string, value: (index: number) => T): Record<string, T> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`${prefix}${index}`, value(index)]),
  );
}

function app(version: number, service: object, rest: object = {}): Record<string, string> {
  const services = { one: { ...sleeper, hostname: `v${version}`, ...service } };
  return { 'compose.yaml': JSON.stringify({ services, ...rest }) };
}

function ports(count: number, service: object = {}, protocol: string = 'udp'): LimitCase {
  const range = `10000-${10_000 + count - 1}`;
  return { files: (version) => app(version, { ports: [`${range}:${range}/${protocol}`], ...service }) };
}

function services(count: number, service: (index: number) => object = () => ({})): LimitCase {
  const one = (version: number, index: number): object => ({
    image: 'busybox',
    hostname: `v${version}`,
    deploy: nowhere,
    ...service(index),
  });
  return {
    files: (version) => ({
      'compose.yaml': JSON.stringify({ services: numbered(count, 's', (index) => one(version, index)) }),
    }),
    isUnplaced: true,
    serviceName: 's0',
  };
}

function secrets(count: number, bytes: number, service: object = {}): LimitCase {
  return {
    files: (version) => {
      const files = numbered(count, 'k', () => randomBytes(bytes));
      const definitions = numbered(count, 'k', (index) => ({ file: `k${index}` }));
      return {
        ...files,
        ...app(version, { secrets: Object.keys(files), scale: 3, ...service }, { secrets: definitions }),
      };
    },
  };
}

function resources(kind: 'networks' | 'volumes', count: number, service: object = {}): LimitCase {
  const definitions = numbered(count, 'r', (index) =>
    kind === 'networks' ? { ipam: { config: [{ subnet: `10.77.${index}.0/24` }] } } : {},
  );
  const uses = Object.keys(definitions).map((key) => (kind === 'volumes' ? `${key}:/${key}` : key));
  return { files: (version) => app(version, { [kind]: uses, ...service }, { [kind]: definitions }) };
}

function withText(count: number, bytes: number): LimitCase {
  const text = `TEXT=${'x'.repeat(bytes)}\n`;
  const { files } = services(count, () => ({ env_file: 'text.env' }));
  return { ...services(count), files: (version) => ({ ...files(version), 'text.env': text }) };
}

function withVariables(key: 'environment' | 'labels', scale: number): LimitCase {
  // Two versions of them nearly fill one object of the store.
  return { files: (version) => app(version, { scale, [key]: numbered(45_000, 'V', () => 'x') }) };
}

function replicas(counts: readonly number[]): LimitCase {
  return services(counts.length, (index) => ({ deploy: { ...nowhere, replicas: counts[index] } }));
}

function above(one: LimitCase, refusal: RegExp): LimitCase {
  return { ...one, refusal };
}

const longLines = `for i in 1 2 3 4; do head -c ${2 * limits.logLineLengthMax} /dev/zero; echo; done`;

export const casesAtLimits = {
  rtp: ports(10_001),
  servicePorts: ports(limits.clusterServicePortsMax, {}, 'tcp'),
  ports: ports(10_000, { scale: limits.clusterPortsMax / 10_000 }),
  applicationPorts: services(5, (index) => {
    const count = limits.composePortsMax / 5;
    const range = `${5000 + index * count}-${5000 + (index + 1) * count - 1}`;
    return { ports: [`${range}:${range}/udp`] };
  }),
  portTargets: services(1, () => ({
    ports: ['8080:80'],
    deploy: { ...nowhere, replicas: limits.replicasMax },
  })),
  anyPorts: { files: (version) => app(version, { ports: ['10000-14000/udp'] }) },
  replicas: replicas([limits.replicasMax, limits.clusterContainersMax - limits.replicasMax]),
  services: services(limits.clusterServicesMax),
  chain: services(limits.clusterServicesMax, (index) =>
    index === 0 ? {} : { depends_on: [`s${index - 1}`] },
  ),
  // About as many values as a compose file, a request and a node can have.
  dependencies: services(350, (index) => ({ depends_on: Object.keys(numbered(index, 's', () => 0)) })),
  text: withText(64, limits.nodeDefinitionBytesMax / 64 - 1000),
  networks: resources('networks', limits.clusterNetworksMax),
  volumes: resources('volumes', limits.clusterVolumesMax),
  secrets: secrets(8, limits.dataFileBytesMax),
  smallSecrets: secrets(
    limits.clusterDataFilesMax,
    Math.floor(limits.clusterDataBytesMax / limits.clusterDataFilesMax),
  ),
  request: {
    files: (version) => ({
      ...secrets(8, limits.dataFileBytesMax, { volumes: ['./noise:/noise:ro'] }).files(version),
      noise: randomBytes(limits.deployedFilesBytesMax - 100_000),
    }),
  },
  dockerfile: {
    files: (version) => {
      const label = 'x'.repeat(limits.dockerfileCharsMax / limits.dockerfileStagesMax - 100);
      const stages = Array.from(
        { length: limits.dockerfileStagesMax },
        (_, index) => `FROM busybox AS s${index}\nLABEL text=${label}\n`,
      );
      return {
        ...app(version, { image: 'many-stages', build: '.', pull_policy: 'build' }),
        Dockerfile: stages.join(''),
      };
    },
  },
  variables: withVariables('environment', 3),
  labels: withVariables('labels', 6),
  files: {
    files: (version) => ({
      ...app(version, { scale: 12, volumes: ['./noise:/noise:ro', './zeros:/zeros:ro'] }),
      noise: randomBytes(limits.deployedFilesBytesMax - 100_000),
      zeros: Buffer.alloc(limits.deployedFilesUnpackedMax - 10_000, version),
    }),
  },
  logs: {
    files: (version) =>
      app(version, { scale: 3, command: ['sh', '-c', `${longLines}; seq 30000; sleep 9999`] }),
  },
} satisfies Record<string, LimitCase>;

export const casesAboveLimits = {
  fileFullOfPorts: above(ports(limits.composePortsMax), /25000 published ports in one service/),
  morePorts: above(ports(10_001, { scale: 4 }), /40004 published ports, counted for each container/),
  moreReplicas: above(replicas([limits.replicasMax + 1]), /CLUSTER_SCALE_REFUSED/),
  moreContainers: above(replicas([limits.replicasMax, limits.replicasMax, 1]), /10001 containers/),
  moreServices: above(services(limits.clusterServicesMax + 1), /1001 services/),
  moreNetworks: above(resources('networks', limits.clusterNetworksMax + 1), /101 networks/),
  moreVolumes: above(resources('volumes', limits.clusterVolumesMax + 1), /2001 volumes/),
  moreSecrets: above(secrets(limits.clusterDataFilesMax + 1, 1), /2001 secrets and configs/),
  largerSecret: above(secrets(1, limits.dataFileBytesMax + 1), /larger than|TOO_LARGE/),
  largerSecrets: above(secrets(9, limits.dataFileBytesMax), /have 9216000 bytes/),
  moreLabels: above(withVariables('labels', 9), /135000 variables and labels/),
  moreDefinitions: above(
    services(1, () => ({
      command: Object.keys(numbered(50, 'x', () => 0)),
      deploy: { ...nowhere, replicas: 4000 },
    })),
    /values in the definitions/,
  ),
  moreText: above(withText(65, limits.nodeDefinitionBytesMax / 64), /bytes in the definitions/),
  largerObject: above(withText(1, limits.objectBytesMax), /MANAGER_OBJECT_TOO_LARGE/),
  largerRequest: above(secrets(30, limits.dataFileBytesMax), /more than \d+ bytes/),
  moreValues: above(
    {
      files: (version) => ({
        ...services(10, () => ({ env_file: 'many.env' })).files(version),
        'many.env': Object.keys(numbered(30_000, 'V', () => 0))
          .map((name) => `${name}=x\n`)
          .join(''),
      }),
    },
    /more than \d+ values/,
  ),
} satisfies Record<string, LimitCase>;
