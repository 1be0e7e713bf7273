import { expect, test, vi } from 'vitest';
import { isAudited } from '../../../src/actions/access/audited-call.ts';
import { allRules } from '../../../src/actions/access/rules/all.ts';
import { message, type Operation, operation } from '../../../src/api/operation.ts';
import { operations } from '../../../src/api/operations.ts';
import { isAppError } from '../../../src/base/app-error.ts';
import { Secret } from '../../../src/base/secret.ts';
import { text } from '../../../src/base/shape.ts';
import { type Role, roles } from '../../../src/model/access/user.ts';
import { containerIds, team } from './team.ts';

// Every operation × every role × the user's own project or another one, through the dispatcher.

// One input fits all operations. What a deployer may put into a request has its own tests.
vi.mock('../../../src/actions/check-input.ts', () => ({
  checkInput: (_: unknown, { parameters, body }: { parameters: object; body: unknown }) => ({
    ...parameters,
    body,
  }),
}));
vi.mock('../../../src/actions/confine/requests.ts', () => ({ confine: () => undefined }));

const forUsers = Object.values(operations)
  .flatMap((group) => Object.entries(group))
  .filter(([, one]) => one.callers === 'users');
const unruled = operation({
  method: 'GET',
  path: '/v1/new',
  permission: 'read',
  runsOn: 'here',
  summary: '',
  response: message(text),
});

const reached = new Error('the action was reached');
const all = [...forUsers.map(([, one]) => one), unruled].map((one) => ({
  operation: one,
  run: () => Promise.reject(reached),
}));
const { call, tokenOf, notes } = team({ all, direct: [] });
const tokens = Object.fromEntries(
  roles.map((role) => [
    role,
    tokenOf({ name: role, role, projects: role === 'admin' ? null : ['shop'] }),
  ]),
) as Record<Role, Secret>;

async function isAllowed(
  one: Operation,
  token: Secret,
  project: keyof typeof containerIds,
): Promise<boolean> {
  const name = `${project}_thing`;
  const parameters = { project, name, names: [name], kind: 'secret', exec: containerIds[project] };
  const body = { name, names: [name], container: name, deployment: { project: { name: project } } };
  const given = Object.entries(parameters).filter(([key]) => key in one.parameters);
  const error = await call(one, { ...Object.fromEntries(given), body }, { token }).catch(
    (thrown: unknown) => thrown,
  );
  if (error === reached) return true;
  if (isAppError(error) && /_NOT_PERMITTED$|_NOT_FOUND$/.test(error.code)) return false;
  throw error;
}

/** Their body names the object. */
const byBody = [
  'attachSignature',
  'imageSbom',
  'scanImage',
  'createNetwork',
  'createVolume',
  'createData',
  'shareImages',
];
/** They have a parameter `name` or `project` that their rule leaves to `confine`, or to their action. */
const checkedLater = ['importImage'];

test.for(forUsers)('%s has one rule, unless it is only for admins', ([, one]) => {
  const found = allRules.filter((rule) => rule.operation === one);
  expect(found.length, 'add it in src/actions/access/rules').toBe(one.permission === 'admin' ? 0 : 1);
});

test.for(forUsers)(
  '%s is for the roles that have its permission, in their own projects',
  async ([name, one]) => {
    const ofPermission = { read: 'viewer', change: 'deployer', admin: 'admin' } as const;
    const ofRule = allRules.find((rule) => rule.operation === one)?.role ?? 'admin';
    const least = Math.max(roles.indexOf(ofPermission[one.permission]), roles.indexOf(ofRule));
    const isNamed =
      ['project', 'name', 'names'].some((key) => key in one.parameters) || byBody.includes(name);
    for (const role of roles) {
      const mayOwn = roles.indexOf(role) >= least;
      const mayOther = role === 'admin' || (mayOwn && (!isNamed || checkedLater.includes(name)));
      for (const [project, may] of [
        ['shop', mayOwn],
        ['bank', mayOther],
      ] as const) {
        notes.length = 0;
        expect(await isAllowed(one, tokens[role], project), `${role} in ${project}`).toBe(may);
        const outcome = may ? 'failed' : 'refused';
        expect(notes).toMatchObject(may && !isAudited(one) ? [] : [{ user: role, outcome }]);
      }
    }
    expect(await isAllowed(one, new Secret('FLTKU-1-guess'), 'shop')).toBe(false);
  },
);

test('no list is recorded, so open pages cannot push changes out of the audit log', () => {
  const lists = Object.entries(operations).filter(([name]) => name.startsWith('list'));
  expect(lists.filter(([, one]) => isAudited(one)).map(([name]) => name)).toEqual([]);
});

test('an operation without a rule is only for admins', async () => {
  const allowed = await Promise.all(roles.map((role) => isAllowed(unruled, tokens[role], 'shop')));
  expect(allowed).toEqual([false, false, true]);
});

test('a list that names no project is filtered by its rule', () => {
  const ofNoProject = ['/v1/nodes', '/v1/changes', '/v1/image-archive'];
  const lists = allRules.filter(({ operation: { method, path, response, parameters }, role }) => {
    const isList =
      response.kind === 'events' || (response.kind === 'message' && response.shape.form.kind === 'list');
    const isNamed = path.includes('{') && !('kind' in parameters && !('name' in parameters));
    return role !== 'admin' && method === 'GET' && isList && !isNamed && !ofNoProject.includes(path);
  });
  expect(lists.length).toBeGreaterThan(8);
  expect(lists.filter((one) => one.show === undefined).map((one) => one.operation.path)).toEqual([]);
});
