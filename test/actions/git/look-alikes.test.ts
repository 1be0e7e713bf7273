import { expect, test } from 'vitest';
import { permitRecords, permitsOf } from '../../../src/actions/confine/holdings.ts';
import { followBranches } from '../../../src/actions/git/previews/follow-branches.ts';
import { gitSourceOf, sourceRecords } from '../../../src/actions/git/records.ts';
import { editVariables, variablesOf } from '../../../src/actions/revisions/variables.ts';
import { createQueries } from '../../../src/manager/queries.ts';
import { editing } from '../../../src/manager/records.ts';
import { hasProject } from '../../../src/model/access/has-project.ts';
import { isPreview, previewRecords } from '../../../src/model/git-previews.ts';
import { deployment, service, World } from '../../cluster/world.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';

const name = 'shop_git-preview-cart';
const deployer = { name: 'ci', role: 'deployer', projects: ['shop'] } as const;

/** `shop` has previews, and an ordinary application has the name that the branch `cart` would give. */
function setUp() {
  const world = new World();
  const queries = createQueries({ view: () => world.view, onCommit: () => () => undefined });
  const edit = (change) => world.decide((view) => editing(change)(view).changes);
  const source = { id: 'a', settings: { url: 'https://git.test/shop', previews: ['*'] } };
  world.up(deployment({ web: service() }, { name }));
  edit((table) => {
    table.put(sourceRecords, 'shop', source);
    table.put(permitRecords, name, { permits: ['port=80'] });
    const changes = { MODE: { value: 'draft' } };
    editVariables(table, queries, { project: 'shop', set: 'previews', changes, user: undefined });
  });
  const parts = {
    queries,
    clock: { nowMs: () => 0 },
    random: seededRandom(1),
    daemon: { rootDir: '/r' },
  };
  const commits = new Map([['cart', 'c'.repeat(40)]]);
  edit((table) =>
    followBranches(table, parts, { project: 'shop', source, commits, defaultBranch: 'main' }),
  );
  return { queries, edit, previews: queries.records(previewRecords).map((one) => one.key) };
}

test('an application with the name of a preview is none, and no branch takes it over', () => {
  const { queries, previews } = setUp();
  expect(previews).toEqual([expect.stringMatching(/^shop_git-preview-cart-[\da-f]{6}$/)]);
  const facts = (project: string) => ({
    isLoadedAsPreview: isPreview(project, variablesOf(queries, { project })),
    mode: variablesOf(queries, { project })['MODE']?.value,
    isOfDeployer: hasProject(deployer, project, queries),
    branch: gitSourceOf(queries, project)?.settings.branch,
    permits: permitsOf({ queries, manager: null }, project).length,
  });
  expect(facts(name)).toEqual({ isLoadedAsPreview: false, isOfDeployer: false, permits: 1 });
  expect(facts(previews[0])).toEqual({
    isLoadedAsPreview: true,
    mode: 'draft',
    isOfDeployer: true,
    branch: 'cart',
    permits: 0,
  });
});

test('it keeps its own repository', () => {
  const { queries, edit } = setUp();
  edit((table) =>
    table.put(sourceRecords, name, { id: 'b', settings: { url: 'https://git.test/own' } }),
  );
  expect(gitSourceOf(queries, name)?.id).toBe('b');
});
