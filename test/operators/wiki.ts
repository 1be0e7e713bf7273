import assert from 'node:assert/strict';
import { files } from './memory-files.ts';
import { flotilla, type Operator } from './operator.ts';
import { publish } from './registry.ts';
import { contentOf, machineWith } from './volume-backups.ts';

export const db = { image: 'wiki:latest', volumes: ['db:/db'] };
export const on = (constraint: string) => ({ deploy: { placement: { constraints: [constraint] } } });

/** A second application, whose compose file the case writes by itself. */
function wikiOf(operator: Operator) {
  const { world, cluster } = operator;
  publish(cluster.registry, {
    name: 'wiki',
    tag: 'latest',
    version: 1,
    behaviour: 'serves',
    volumes: [],
  });
  /** The outcome, followed by the output and the error, must match. */
  const run = async (line: string, expected = /^ok/): Promise<string> => {
    const from = world.trace.length;
    // The cases check the files by themselves.
    operator.oracle.forget(() => true);
    const outcome = await flotilla(operator, line);
    const text = [outcome, ...world.trace.slice(from + 1).map((one) => one.text)].join('\n');
    assert.match(text, expected);
    return text;
  };
  return {
    operator,
    world,
    run,
    up: (services: object, volumes: object = { db: {} }, { name = 'wiki', expected = /^ok/ } = {}) => {
      files.set(`${operator.directory}/wiki.yaml`, JSON.stringify({ services, volumes }));
      return run(`compose -f wiki.yaml -p ${name} up -d --remove-orphans`, expected);
    },
    schedule: (flags = '') =>
      run(`backup schedule n --cron '0 3 1 6 *' --application wiki --init --reset all ${flags}`),
    write: async (volume: string, name: string) =>
      void (await machineWith(operator, volume).entriesOf(volume)).add({
        name: `page ${name}`,
        modifiedMs: 1,
      }),
    has: async (volume: string, ...pages: string[]) =>
      assert.deepEqual(
        (await contentOf(operator, volume)).flatMap(({ name }) => /^page (.*)/.exec(name)?.[1] ?? []),
        pages,
      ),
  };
}

export function wikiCases(all: Record<string, (wiki: ReturnType<typeof wikiOf>) => Promise<void>>) {
  return Object.fromEntries(
    Object.entries(all).map(([name, play]) => {
      const step = async (operator: Operator) => {
        await play(wikiOf(operator)).catch((error) => operator.world.fail('backup', error.stack));
        // The oracle knows services by their names alone.
        for (const one of ['wiki', 'copy']) await flotilla(operator, `compose -p ${one} down`);
      };
      return [`wiki: ${name}`, { hasStandby: false, step }];
    }),
  );
}
