import { expect, test } from 'vitest';
import { inspectImage } from '../../src/api/images.ts';
import { AppError } from '../../src/base/app-error.ts';
import { withPinnedBases } from '../../src/deploy/commit/newer-images.ts';
import { basesAfterFailure } from '../../src/model/base-images.ts';
import { fc } from '../property.ts';

const hourMs = 3_600_000;

/** `digest`: what the registry answers; null if it is down. */
async function build(tag, job, digest) {
  let [isAsked, bases] = [false, undefined];
  const client = {
    call: async (operation) => {
      if (operation === inspectImage)
        throw new AppError({ code: 'DAEMON_IMAGE_NOT_FOUND', message: 'none' });
      isAsked = true;
      if (digest === null) throw new AppError({ code: 'ENGINE_REGISTRY_DOWN', message: 'down' });
      return { base: `${tag}@${digest}` };
    },
    events: () => [],
  };
  const web = { build: { dockerfile_inline: `FROM ${tag}`, 'x-renew-bases': true } };
  const loaded = { source: {}, environment: {}, deployment: { project: { services: { web } } } };
  for await (const event of withPinnedBases(loaded, job, { client })) bases ??= event.bases;
  return { isAsked, bases };
}

test('a chosen base is asked for once a day, and only moves with a run that succeeds', async () => {
  const tag = 'node:24-trixie';
  const run = fc.record({
    hours: fc.nat(30),
    digest: fc.constantFrom('a', 'b', null),
    fails: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(run), async (runs) => {
      let { bases } = await build(tag, { startedMs: 0 }, 'first');
      let [startedMs, askedMs, expected] = [0, 0, 'first'];
      for (const { hours, digest, fails } of runs) {
        startedMs += hours * hourMs;
        const result = await build(tag, { bases, startedMs }, digest);
        expect(result.isAsked).toBe(startedMs - askedMs >= 24 * hourMs);
        if (result.isAsked) [askedMs, expected] = [startedMs, fails ? expected : (digest ?? expected)];
        bases = fails ? basesAfterFailure(bases, result.bases) : result.bases;
        expect(bases[tag].pin).toMatch(new RegExp(`node@${expected}$`));
      }
    }),
  );
});

test('another tag waits for --pull, which needs the registry', async () => {
  expect(await build('node:24', { startedMs: 0 }, 'a')).toEqual({ isAsked: false, bases: {} });
  await expect(build('node:24', { inputs: { pull: true } }, null)).rejects.toThrow("can't be pulled");
});
