import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { containerSpecOf } from '../../src/agent/lowering.ts';
import { servicePut } from '../../src/cluster/decide/docker-clients/service-put.ts';
import { volumeIdsOf } from '../../src/cluster/lower/templates.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { deployment, service, World } from './world.ts';

test('templates for the slot and the node are filled in, others are kept', () => {
  const world = new World();
  const environment = {
    SELF: '{{.Task.Slot}} on {{ .Node.Hostname }}',
    NAME: '{{.Service.Name}}',
    FORMAT: '{{.Message}} {{.Node.Colour}} {{range .}}',
  };
  const deploy = { resources: {}, placement: {}, labels: { 'com.docker.stack.namespace': 'shop' } };
  world.up(
    deployment({ web: service({ scale: 2, hostname: 'web-{{.Task.Slot}}', environment, deploy }) }),
  );
  const assignment = assignmentOf(world.view, 'node1');
  const context = {
    assignment,
    networkPath: '/net',
    hostname: 'n1',
    hostResolvConf: '',
    hostsFileOfHost: '',
    filesPath: (digest: string) => `/files/${digest}`,
  };
  const lowered = assignment.tasks.map((assigned) => containerSpecOf(assigned, context));
  expect(lowered.map((one) => one?.hostname).sort()).toEqual(['web-1', 'web-2']);
  expect(lowered.find((one) => one?.hostname === 'web-2')?.environment).toEqual({
    SELF: '2 on n1',
    NAME: 'shop_web',
    FORMAT: environment.FORMAT,
  });
  const names = allOf(world.view, 'task').flatMap((task) =>
    task.attachments.flatMap((one) => one.aliases),
  );
  expect(names.filter((name) => name.includes('{{'))).toEqual([]);
});

/** The container of a service that `service create --name web` has made. */
function containerOfWeb(fields: Parameters<typeof service>[0]) {
  const world = new World();
  const wanted = {
    projectName: 'web',
    serviceName: 'web',
    version: null,
    isAlone: true,
    isForced: false,
  };
  world.up(servicePut(world.view, { ...wanted, spec: service(fields) }));
  const assignment = assignmentOf(world.view, 'node1');
  const files = { networkPath: '/net', hostResolvConf: '', hostsFileOfHost: '', filesPath: String };
  return containerSpecOf(assignment.tasks[0], { assignment, hostname: 'n1', ...files });
}

test('a service that was created by itself has only its own name', () => {
  expect(
    containerOfWeb({ hostname: '{{.Service.Name}}', environment: { T: '{{.Task.Name}}' } }),
  ).toMatchObject({
    hostname: 'web',
    environment: { T: expect.stringMatching(/^web\.1\.\w+$/) },
  });
});

test.for([
  [[], 'web'],
  [['web_web'], 'web_web'],
  [['web_web', 'web'], 'web'],
] as const)('with the directories %j, a template mounts %s', ([existing, mounted]) => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-templates-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of existing) mkdirSync(join(dir, name));
  const volumes = [{ type: 'bind', source: join(dir, '{{.Service.Name}}'), target: '/data' }] as const;
  expect(containerOfWeb({ volumes })?.mounts).toMatchObject([{ source: join(dir, mounted) }]);
});

test.for([
  ['other', 'web-data'],
  ['web_web-data', 'web_web-data'],
])('beside the volume %s, a template leads to %s', ([existing, mounted]) => {
  const world = new World();
  const wanted = { projectName: 'web', serviceName: 'web', isAlone: true, isForced: false };
  for (const [key, name, version] of [
    ['old', existing, null],
    ['data', '{{.Service.Name}}-data', undefined],
  ] as const) {
    const spec = service({ volumes: [{ type: 'volume', source: key, target: '/data' }] });
    world.up(servicePut(world.view, { ...wanted, spec, version, volumes: { [key]: { name } } }));
    world.settle();
  }
  const { tasks, volumes } = assignmentOf(world.view, 'node1');
  const ids = tasks.flatMap(({ refs, task }) => volumeIdsOf(refs, task));
  expect(volumes.filter((one) => ids.includes(one.id)).map((one) => one.name)).toEqual([mounted]);
});
