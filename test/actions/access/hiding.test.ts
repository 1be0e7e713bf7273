import { expect, test } from 'vitest';
import { hideInProject, hideInService } from '../../../src/actions/access/hidden-values.ts';
import { withoutOthers } from '../../../src/actions/access/other-names.ts';
import type { Scope } from '../../../src/actions/access/scope.ts';
import { changedFields } from '../../../src/cluster/decide/changed-fields.ts';
import { userNames } from '../../../src/cluster/decide/users.ts';
import type { ServiceObject } from '../../../src/model/objects.ts';
import { changeText } from '../../../src/model/services/field-change.ts';
import type { Service } from '../../../src/model/project.ts';
import { endCommand, ownerText } from '../../../src/model/standalone.ts';
import { onlyListedFields } from '../../../src/actions/access/listed-fields.ts';
import { inspectRevision } from '../../../src/api/sources.ts';

const serviceWith = (value: string) =>
  ({
    image: 'web:1',
    entrypoint: ['run', value],
    command: [value],
    environment: { MODE: value, UNSET: null },
    healthcheck: { test: ['CMD-SHELL', `check ${value}`] },
    logging: { driver: 'syslog', options: { tag: value } },
    build: { context: `https://me:${value}@git/repo`, args: { A: value }, dockerfile_inline: value },
    post_start: [{ command: ['sh', '-c', value], environment: { A: value } }],
    'x-notes': value,
  }) as unknown as Service;

test('a viewer sees the names in a project, but no values', () => {
  const project = hideInProject({
    services: { environment: serviceWith('hunter2') },
    volumes: { data: { driver_opts: { o: 'password=hunter2' } } },
    configs: { settings: { content: 'hunter2' } },
    'x-common': { PASSWORD: 'hunter2' },
  });
  const shown = onlyListedFields(inspectRevision, { project }).project;
  expect(JSON.stringify(shown)).not.toContain('hunter2');
  expect(shown.services.environment).toMatchObject({
    image: 'web:1',
    entrypoint: ['run', '***'],
    environment: { MODE: '***', UNSET: null },
  });
});

test('nor in what has changed', () => {
  const changes = changedFields(serviceWith('hunter2'), { ...serviceWith('hunter3'), image: 'web:2' });
  const lines = changes.map((one) => changeText(one, { isViewer: true }));
  expect(lines.join()).not.toContain('hunter');
  expect(lines).toContain('image: web:1 → web:2');
});

test('nor in a field that nobody has thought of', () => {
  const [before, after] = ['hunter2', 'hunter3'].map((value) => ({ novelty: value }) as Service);
  const [change] = changedFields(before, after);
  expect(changeText(change, { isViewer: true })).toBe('novelty: changed');
  expect(changeText(change)).toBe('novelty: hunter2 → hunter3');
});

const owners = [
  { projectName: 'shop', serviceName: 'web', containerName: 'shop-web-1' },
  { projectName: 'bank', serviceName: 'vault', containerName: 'bank-vault-1' },
  { projectName: 'container:1', serviceName: 'secret-job', containerName: 'secret-job' },
];
const queries = {
  tasks: () => owners,
  get: (_: string, name: string) => owners.find((one) => one.projectName === name) ?? null,
};
const scope = { has: (name: string) => name === 'shop', context: { queries } } as unknown as Scope;

test.for([
  owners.map((one) => `port 80 is published by ${ownerText(one)}`).join('; '),
  owners.map((one) => `stop it: ${endCommand(one, 'stop')}, or: ${endCommand(one, 'down')}`).join('; '),
  `volume data is in use by ${userNames(owners.map((one) => ({ ...one, name: one.serviceName })) as unknown as ServiceObject[])}`,
  `volume data is in use by ${owners.map((one) => one.containerName).join(', ')}`,
])('a message only names what the user has: %s', (message) => {
  const shown = JSON.stringify(withoutOthers({ reasons: [{ message }] }, scope));
  expect(shown).toMatch(/shop.*web|web.*shop/);
  expect(shown).not.toMatch(/bank|vault|secret-job/);
});

test.for([
  ['the container bank-vault-1', 'another container'],
  ['the application bank', 'another application'],
  ['the container shop-web-1', 'the container shop-web-1'],
])('an article goes with the name that is hidden: %s', ([named, shown]) => {
  expect(withoutOthers({ message: `use ${named}` }, scope)).toEqual({ message: `use ${shown}` });
});

test('a fact has no name that its message hides', () => {
  const shown = (message, fact) => withoutOthers({ message, fact }, scope).fact;
  const taker = `a container of ${ownerText(owners[1])}`;
  expect(shown(`the name a is taken by ${taker}`, { kind: 'name-taken', name: 'a', taker })).toEqual({
    kind: 'name-taken',
    name: 'a',
    taker: 'a container of another application',
  });
  expect(
    shown('it is in use by bank-vault-1', { kind: 'port-in-use', user: ' by bank-vault-1' }),
  ).toBeUndefined();
});

test('the first word of a command is hidden, because the image may have an entrypoint', () => {
  const command = ['postgres://app:password@db/app'];
  expect(hideInService({ command, pre_start: [{ command }] })).toEqual({
    command: ['***'],
    pre_start: [{ command: ['***'] }],
  });
});
