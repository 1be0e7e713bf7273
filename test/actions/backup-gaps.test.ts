import { expect, test } from 'vitest';
import { gapsOf } from '../../src/actions/app-backups/survey.ts';
import { redisCommandFor } from '../../src/actions/data-steps/flush-redis.ts';

test.for([
  [
    'a log beside a mounted file',
    ['/opt', '/opt/app.db', '/opt/app.db-wal'],
    1,
    ['/opt/app.db-wal in web'],
  ],
  ['a log of another file', ['/opt/other.db-wal'], 1, []],
  ['a few small files', ['/var', '/var/a'], 9e6, []],
  ['large temporary files', ['/tmp', '/tmp/a'], 30e6, []],
  ['large files', ['/up', '/up/a'], 30e6, ['30MB that web has written outside of its mounts (/up)']],
] as const)('the gaps of a container with %s', ([, changed, sizeBytes, expected]) => {
  const gaps = gapsOf({ name: 'web', targets: ['/opt/app.db'], changed, sizeBytes });
  expect(gaps.map((one) => one.data)).toEqual(expected);
});

test.for([
  ['redis:7', ['docker-entrypoint.sh', 'redis-server'], "port=6379; password=''"],
  [
    'valkey/valkey',
    ['entry.sh', '--port', '1', '--requirepass', "a'b c"],
    "port=1; password='a'\\''b c'",
  ],
  ['own', ['sh', '-c', 'exec redis-server --requirepass "$KEY"'], `port=6379; password="$KEY"`],
  ['redis:7', ['redis-server', '--appendonly', 'yes'], undefined],
  ['redis:7', ['sh', '-c', "redis-server --save ''"], undefined],
  ['redis:7', ['redis-server', '/s.conf', '--sentinel'], undefined],
  ['redis:7', ['redis-cli', 'monitor'], undefined],
  ['redis/redisinsight', ['node'], undefined],
] as const)('how a container of %s with %j is asked to save', ([image, command, expected]) => {
  expect(redisCommandFor({ image, command })?.split('\n')[0]).toBe(expected);
});

test("Python's compiled modules are no gap, however large they are", () => {
  expect(
    gapsOf({ name: 'web', targets: [], changed: ['/app/__pycache__/a.pyc'], sizeBytes: 1e9 }),
  ).toEqual([]);
});
