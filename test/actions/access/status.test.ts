import { expect, test } from 'vitest';
import { readHistory } from '../../../src/api/history.ts';
import { getStatus } from '../../../src/api/status.ts';
import { team } from './team.ts';

const problem = (type: string, projectName: string | null) => ({
  subject: { type, name: 'x' },
  projectName,
  detail: 'output',
});
const status = {
  applications: [{ name: 'bank' }, { name: 'shop' }],
  problems: [
    problem('node', null),
    problem('node', 'bank'),
    problem('node', 'shop'),
    problem('receiver', null),
    problem('backup', 'shop'),
    problem('service', 'bank'),
    problem('service', 'shop'),
  ],
  nodes: [],
};
const history = { incidents: status.problems.map((one) => ({ kind: 'problem', problem: one })) };
const { call, tokenOf } = team({
  all: [
    { operation: getStatus, run: async () => status },
    { operation: readHistory, run: async () => history },
  ],
  direct: [],
});

test.for([
  ['viewer', undefined],
  ['deployer', 'output'],
])(
  'a %s sees the problems of nodes and of their own applications, with the detail %s',
  async ([role, detail]) => {
    const shown = await call(
      getStatus,
      {},
      { token: tokenOf({ name: role, role, projects: ['shop'] }) },
    );
    expect(shown.applications).toEqual([{ name: 'shop' }]);
    expect(shown.problems).toEqual([
      { ...problem('node', null), detail: undefined },
      { ...problem('node', 'shop'), detail: undefined },
      { ...problem('backup', 'shop'), detail: undefined, fix: expect.stringContaining('ask an admin') },
      { ...problem('service', 'shop'), detail },
    ]);
  },
);

test('the history shows a viewer what the status does, and nothing of other applications', async () => {
  const as = { token: tokenOf({ name: 'eve', role: 'viewer', projects: ['shop'] }) };
  const { incidents } = await call(readHistory, {}, as);
  expect(incidents.map((one) => one.problem)).toEqual((await call(getStatus, {}, as)).problems);
  await expect(call(readHistory, { project: 'bank' }, as)).rejects.toThrow();
});
