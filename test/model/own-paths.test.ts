import { join } from 'node:path';
import { expect, test } from 'vitest';
import { randomBelow } from '../../src/base/random.ts';
import { placeOf, withPlaces } from '../../src/model/confine/own-paths.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const ownDir = '/var/lib/flotilla/projects/wiki';
const used = (source, isOfProject = false) => ({ source, target: '/t', isOfProject });
const deploymentIn = (workingDir, paths, more = {}) => ({
  workingDir,
  project: {
    name: 'wiki',
    services: {
      app: { volumes: paths.map((source, index) => ({ type: 'bind', source, target: `/${index}` })) },
    },
  },
  ...more,
});
const sourcesOf = ({ project }) => project.services.app.volumes.map((one) => one.source);

test.for([
  { name: 'a new path lies in the own directory', known: {}, path: `${ownDir}/data` },
  {
    name: "a colleague gets the first laptop's path",
    known: { dirs: ['/ann'], used: [used('/ann/data')] },
    path: '/ann/data',
  },
  { name: 'that also holds after down', known: { used: [used('/ann/data', true)] }, path: '/ann/data' },
  {
    name: 'a former absolute path is no path of the project',
    known: { used: [used('/srv/data')] },
    path: `${ownDir}/data`,
  },
  {
    name: 'a path that was renamed in the file is new',
    known: { dirs: [ownDir], used: [used(`${ownDir}/old/data`, true)] },
    path: `${ownDir}/data`,
  },
  {
    name: 'a new parent joins the data below it',
    known: { dirs: ['/ann'], used: [used('/ann/data/db')] },
    path: '/ann/data',
  },
  {
    name: 'the mounted one of two paths with data wins',
    known: { dirs: ['/ann'], used: [used('/ann/data'), used('/bob/data')] },
    path: '/ann/data',
  },
  {
    name: 'files that an admin has put on the server are used',
    known: { stays: () => true },
    path: '/bob/data',
  },
])('$name', ({ known, path }) => {
  const places = { ownDir, dirs: [], used: [], stays: () => false, ...known };
  expect(placeOf({ source: '/bob/data', target: '/t' }, { workingDir: '/bob' }, places).path).toBe(path);
});

test('two paths never become one', () => {
  const places = { ownDir, dirs: [ownDir], used: [used(`${ownDir}/data`)], stays: () => false };
  const deployment = deploymentIn('/ann/deploy', ['/ann/deploy/data', '/ann/data'], {
    checkoutDir: '/ann',
  });
  expect(() => withPlaces(deployment, places)).toThrow('would both be');
});

test.for([1, 2, 3, 4, 5, 6, 7, 8])(
  'seed %i: a path keeps its place, whoever deploys it and whatever is added',
  (seed) => {
    const random = seededRandom(seed);
    const pick = (...all) => all[randomBelow(random, all.length)];
    const names = ['deploy/data', 'deploy/data/db', 'deploy/conf', 'common'];
    // The application may have begun in the directory of an older command.
    const placed = new Map(pick([], [[names[1], `/ann/${names[1]}`]]));
    let dirs = placed.size === 0 ? [] : ['/ann/deploy'];
    for (let step = 0; step < 6; step += 1) {
      const top = pick('/ann', '/home/bob/wiki', ownDir);
      const wanted = [...new Set([...placed.keys(), pick(...names)])];
      const given = deploymentIn(
        `${top}/deploy`,
        wanted.map((one) => `${top}/${one}`),
        { checkoutDir: top },
      );
      const result = withPlaces(given, {
        ownDir,
        dirs,
        used: [...placed.values()].map((one) => used(one)),
        stays: () => false,
      });
      for (const [index, source] of sourcesOf(result).entries()) {
        expect(source).toBe(placed.get(wanted[index]) ?? source);
        placed.set(wanted[index], source);
      }
      dirs = [result.workingDir];
      if (placed.has(names[0]) && placed.has(names[1]))
        expect(placed.get(names[1])).toBe(join(placed.get(names[0]), 'db'));
    }
  },
);
