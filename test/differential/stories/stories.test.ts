import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { intended } from './intended.ts';
import { ofAnswers } from './intended/answers.ts';
import { violationsOf } from './laws.ts';
import { shorten } from './shorten.ts';
import { storyOf } from './story.ts';
import { checkoutOf, edited, emptyWorkspace, filesOf } from './workspace.ts';

test('the manual states each intended difference', () => {
  const manual = ['migrating', 'updates', 'cluster', 'data', 'internals/conformance']
    .map((page) => readFileSync(join(import.meta.dirname, `../../../docs/${page}.md`), 'utf8'))
    .join('');
  expect(
    [...intended, ...ofAnswers].map((one) => one.quote).filter((quote) => !manual.includes(quote)),
  ).toEqual([]);
});

test('a seed always gives the same story', () => {
  expect(storyOf('compose', 7)).toEqual(storyOf('compose', 7));
  expect(storyOf('compose', 7)).not.toEqual(storyOf('compose', 8));
});

test('the file declares what its services use, and forgets a dependency that is gone', () => {
  const steps = [
    'set db {image: 1}',
    'set web {image: 1, volumes: [data:/data], depends_on: [db]}',
    'unset db',
    'set db.restart always',
  ];
  const { services, volumes } = parse(
    filesOf(checkoutOf(steps.reduce(edited, emptyWorkspace)))['compose.yaml'],
  );
  expect([Object.keys(services), services.web.depends_on, volumes]).toEqual([['web'], [], { data: {} }]);
});

test('a failing story keeps only the steps that it needs', async () => {
  const steps = [
    'set db {}',
    'set web {}',
    'set web.ports []',
    'compose up',
    'compose stop db',
    'compose kill',
    'reboot',
  ];
  const needed = ['set web {}', 'compose kill', 'reboot'];
  expect(await shorten(steps, async (fewer) => needed.every((one) => fewer.includes(one)))).toEqual(
    needed,
  );
});

const web = {
  id: 'a',
  service: 'app_web',
  state: 'serving',
  startedAt: 'noon',
  pid: 1,
  policy: 'always',
  variables: { VERSION: '1', IMAGE: '1' },
  files: {},
  networks: [],
};
const updated = { ...web, id: 'b', variables: { VERSION: '2', IMAGE: '1' } };

test.for([
  ['compose stop db', 0, [web], []],
  ['compose stop db', 0, [{ ...web, state: 'stopped' }], ['law 1']],
  ['compose up -d web', 0, [updated], []],
  ['compose up -d web', 0, [web], ['law 2']],
  ['compose up -d web', 1, [web], []],
  ['compose up -d web', 1, [], ['law 3']],
  ['reboot', 0, [{ ...web, state: 'stopped' }], ['law 3']],
] as const)('the laws judge `%s` with exit code %i, case %$', ([step, code, containers, laws]) => {
  const earlier = ['set db {image: 1}', 'set web {image: 1, environment: {VERSION: 2}}'];
  const before = { containers: [web], volumes: [] };
  const turn: any = {
    step,
    earlier,
    workspace: earlier.reduce(edited, emptyWorkspace),
    docker: { code: 1, before, after: before },
    ours: { code, before, after: { containers, volumes: [] } },
  };
  expect(violationsOf(turn).map((one) => one.aspect)).toEqual(laws);
});

test.for([
  ['compose up -d --wait', ['it was not healthy yet']],
  ['service update --force app_web', ['it was not healthy yet']],
  ['service scale app_web=1', []],
] as const)('`%s` is judged by the health of its new container when it returns', ([step, texts]) => {
  const earlier = ['set web {image: 1, environment: {VERSION: 2}}'];
  const [before, after] = [web, updated].map((one) => ({ containers: [one], volumes: [] }));
  const turn: any = {
    step,
    earlier,
    workspace: earlier.reduce(edited, emptyWorkspace),
    docker: { code: 0, stderr: '', before, after },
    ours: { code: 0, before, after, unchecked: [updated] },
  };
  expect(violationsOf(turn).map((one) => one.text)).toEqual(texts);
});

test.for([
  ['compose run -T --rm web nosuch', ['the volume app_data is gone']],
  ['compose down -v', []],
] as const)('`%s` is judged by the volumes that it removes', ([step, texts]) => {
  const earlier = ['set web {image: 1}'];
  const [before, after] = [['app_data'], []].map((volumes) => ({ containers: [], volumes }));
  const turn: any = {
    step,
    earlier,
    workspace: earlier.reduce(edited, emptyWorkspace),
    docker: { code: 1, stderr: '', before, after: before },
    ours: { code: 1, before, after },
  };
  expect(violationsOf(turn).map((one) => one.text)).toEqual(texts);
});
