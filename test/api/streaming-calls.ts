import type { Operation } from '../../src/api/operation.ts';
import { allOperations } from '../../src/api/operations.ts';
import { deployment } from '../cluster/world.ts';
import { emptyDigest } from '../../src/os/paths/project-entries.ts';

/** The operations for users that send or receive a stream, by method and path. */
export const streamingOperations: ReadonlyMap<string, Operation> = new Map(
  allOperations
    .filter(({ callers }) => callers === 'users')
    .filter(
      ({ body, response }) => response.kind !== 'message' || ['events', 'bytes'].includes(body.kind),
    )
    .map((one) => [`${one.method} ${one.path.slice('/v1'.length)}`, one]),
);

/** What the call of an earlier row has returned. */
export type Earlier = (row: string) => Buffer;
type Input = Readonly<Record<string, unknown>>;
export type Row = readonly [
  input: Input | ((earlier: Earlier, rootDir: string) => Input),
  outcome: RegExp,
];

const [project, service, name] = ['shop', 'app', 'shop-app-1'];
const shout = ['sh', '-c', 'read word; echo "$word!"'];
const serve = `echo ready; touch /new; nc -ll -p 80 -e head -n 1 & while read word; do echo "$word!"; exit; done`;
const plain = {
  image: 'busybox',
  entrypoint: null,
  network_mode: 'none',
  stdin_open: true,
  stop_grace_period: '0s',
};
const spec = { ...plain, command: ['sh', '-c', serve] };
const run = { isAutoRemoved: true, hasInputOnce: true };
const attached = { isStarted: true, isAttached: true };
const oneOff = { ...plain, command: shout, container_name: 'one-off' };
const orderOf = (contexts: object): object => ({
  dockerfile: { name: 'Dockerfile', text: 'FROM scratch\nLABEL a=b' },
  contexts,
  references: ['built'],
  args: {},
  labels: {},
});
const archive = 'GET /containers/{name}/archive';
const upload = { project: 'missing', id: '0'.repeat(32) };
const done = /"kind":"done"/;
const shouted = /hello!.*"exitCode":0/s;
const repository = { RESTIC_REPOSITORY: '/none', RESTIC_PASSWORD: 'none' };

/**
 * A call of each streaming operation, in an order that works, and what it returns. A connection is sent `hello`.
 * test/e2e/ingress/streams.ci.e2e.ts makes the calls on each way to the daemon.
 */
export const streamingCalls: Readonly<Record<string, Row>> = {
  'POST /images/pull': [{ body: { images: [{ reference: 'busybox', policy: 'always' }] } }, /Pulled/],
  'POST /projects/{project}/up': [
    { project, body: { deployment: deployment({ app: spec }), goal: 'started' } },
    done,
  ],
  'GET /containers/{name}/logs': [{ name, follow: true }, /ready/],
  'GET /containers/{name}/output': [{ name, follow: true }, /stdout/],
  'GET /projects/{project}/logs': [{ project, follow: true }, /ready/],
  'POST /containers/{name}/exec': [
    { name, body: { argv: shout, stdin: true, environment: { LARGE: 'x'.repeat(100_000) } } },
    shouted,
  ],
  'POST /containers/{name}/execs/{exec}/start': [
    { name, prepared: { argv: shout, stdin: true } },
    shouted,
  ],
  'POST /containers': [
    {
      body: {
        container: { name: null, service: { ...plain, command: shout }, run, hasAllPorts: false },
        ...attached,
      },
    },
    shouted,
  ],
  'POST /projects/{project}/run': [
    {
      project,
      body: {
        deployment: { ...deployment({ once: oneOff }), run: { ...run, service: 'once', of: service } },
        ...attached,
      },
    },
    shouted,
  ],
  'POST /containers/{name}/ports/{port}': [{ name, port: 80 }, /hello/],
  'GET /containers/{name}/changes': [{ name }, /\/new/],
  [archive]: [{ name, path: '/etc/passwd', as: 'passwd' }, /root:/],
  'POST /containers/{name}/archive': [
    (earlier) => ({ name, path: '/tmp', body: [earlier(archive)] }),
    /^\{/,
  ],
  'GET /containers/{name}/export': [{ name }, /root:/],
  'POST /containers/{name}/attach': [{ name, body: {} }, shouted],
  'GET /containers/{name}/watch': [{ name, until: 'stopped' }, /ended/],
  'GET /containers/{name}/exit': [{ name }, /"exitCode":0/],
  'POST /projects/{project}/start': [{ project, body: {} }, done],
  'POST /projects/{project}/restart': [{ project, body: {} }, done],
  'POST /projects/{project}/services/{service}': [
    { project, service, body: { spec: { ...spec, hostname: 'other' } } },
    done,
  ],
  'POST /projects/{project}/services/{service}/rollback': [{ project, service }, done],
  'POST /projects/{project}/services/{service}/rebalance': [{ project, service }, /^$/],
  'POST /projects/{project}/services/{service}/recreate': [{ project, service }, done],
  'POST /projects/{project}/files/contents': [
    { project, body: [Buffer.from(`${emptyDigest}${'0'.repeat(16)}`)] },
    /\{\}/,
  ],
  'POST /projects/{project}/rollback-code': [{ project, body: { revision: 1, dryRun: true } }, done],
  'POST /projects/{project}/rollback': [{ project, body: {} }, done],
  'POST /projects/{project}/scale': [{ project, body: { replicas: { app: 1 } } }, done],
  'POST /projects/{project}/newer-images': [{ project, body: { services: [service] } }, done],
  'POST /projects/{project}/source': [
    (_, rootDir) => ({
      project: 'other',
      body: {
        mode: 'plan',
        files: [
          { path: `${rootDir}/projects/other/compose.yaml`, text: 'services: {a: {image: busybox}}' },
        ],
      },
    }),
    /^\{.*other/,
  ],
  'POST /projects/{project}/override': [
    { project: 'other', body: { kind: 'replace', text: 'services: {}' } },
    /is not deployed/,
  ],
  'GET /projects/{project}/previous-logs': [{ project }, /ready/],
  'POST /projects/{project}/stop': [{ project, body: {} }, done],
  'POST /projects/{project}/rm': [{ project, body: {} }, done],
  'POST /projects/{project}/down': [{ project, body: {} }, done],
  'DELETE /projects/{project}/belongings': [{ project: 'unknown' }, /CLUSTER_PROJECT_NOT_FOUND/],
  'POST /projects/{project}/database/upgrade': [
    { project: 'unknown', body: {} },
    /CLUSTER_PROJECT_NOT_FOUND/,
  ],
  'POST /projects/{project}/database/reset': [{ project: 'unknown' }, /CLUSTER_PROJECT_NOT_FOUND/],
  'POST /builds/contexts': [(earlier) => ({ body: [earlier(archive)] }), /"id"/],
  'POST /builds': [{ body: orderOf({}) }, /sha256:/],
  'POST /builds/dialogue': [{ body: [{ kind: 'order', order: orderOf({}) }] }, /sha256:/],
  'POST /images/import': [(earlier) => ({ name: 'small', body: [earlier(archive)] }), /sha256:/],
  'GET /images/{name...}/files': [{ name: 'small' }, /root:/],
  'GET /image-archive': [{ names: ['small'] }, /manifest\.json/],
  'POST /image-archive': [(earlier) => ({ body: [earlier('GET /image-archive')] }), /small/],
  'POST /images/share': [{ body: { names: ['small'] } }, done],
  'POST /cluster-images/prune': [{ body: { nodes: [] } }, done],
  'GET /volumes/{name}/content': [{ name: 'data', path: '/file' }, /stored/],
  'GET /changes': [{ isEndless: true }, /^\{/],
  'GET /events': [{ sinceMs: 0, isEndless: true }, /destroy/],
  'GET /node-events': [{ sinceMs: 0, isEndless: true }, /destroy/],
  'GET /audit': [{}, /"action"/],
  'GET /ingress/logs': [{}, /^(\{|$)/],
  // The other operations need a second node, a repository or a scanner. The error of their action has to arrive.
  'POST /images/{name...}/push': [{ name: 'localhost/missing', body: {} }, /^ENGINE_IMAGE_MISSING/],
  'GET /scans/running': [{}, /^(ENGINE_PROGRAM_MISSING|$)/],
  'POST /scans/sbom': [{ body: { name: 'localhost:1/missing', format: 'spdx-json' } }, /^ENGINE_/],
  'POST /projects/{project}/backup': [{ project: 'missing', body: {} }, /^CLUSTER_PROJECT_NOT_FOUND/],
  'POST /projects/{project}/restore': [{ project: 'missing', body: {} }, /^ENGINE_VOLUME_BACKUP/],
  'POST /volumes/{name}/backup': [
    { name: 'missing', body: { repository } },
    /^CLUSTER_VOLUME_NOT_FOUND/,
  ],
  'POST /volumes/{name}/restore': [
    { name: 'missing', body: { repository, node: 'missing' } },
    /^CLUSTER_NODE_NOT_FOUND/,
  ],
  'POST /volumes/{name}/put-back': [{ name: 'missing' }, /^CLUSTER_VOLUME_NOT_FOUND/],
  'POST /docker-imports': [
    {
      body: {
        applications: [],
        docker: { socketPath: '/missing/docker.sock', containers: [], services: [], networkIds: [] },
        networks: [],
        volumes: [],
        data: [],
        nodeLabels: {},
      },
    },
    /^DOCKER_NO_ANSWER/,
  ],
  'POST /docker-imports/{id}/end': [{ id: 'missing', body: { how: 'undo' } }, /^DAEMON_IMPORT_FAILED/],
  'POST /recover-applications': [{}, /^ENGINE_VOLUME_BACKUP/],
  'POST /volumes/{name}/move': [
    { name: 'missing', body: { node: 'missing' } },
    /^CLUSTER_NODE_NOT_FOUND/,
  ],
  'POST /volumes/{name}/promote': [{ name: 'missing' }, /^CLUSTER_VOLUME_NOT_FOUND/],
  'POST /nodes/{node}/move-data': [{ node: 'missing' }, /^CLUSTER_NODE_NOT_FOUND/],
  'PUT /projects/{project}/uploads/{id}': [{ ...upload, body: { groups: [] } }, /^DAEMON_BAD_REQUEST/],
  'POST /projects/{project}/uploads/{id}/files': [
    { ...upload, body: [Buffer.from('none')] },
    /^DAEMON_GIT_FAILED/,
  ],
  'GET /git/{project}/log': [{ project: 'missing' }, /^DAEMON_GIT_NOT_FOUND/],
};
