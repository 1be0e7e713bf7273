import assert from 'node:assert/strict';
import { type Application, type Exec, patiently } from './application.ts';

const ask = 'redis-cli -p 26379 sentinel';
const master = `${ask} get-master-addr-by-name m | head -1`;

export const sentinel: Application = {
  name: 'sentinel',
  files: {
    'compose.yaml': `
x-redis: &redis { image: redis, restart: always, environment: { V: "\${V:-1}" } }
services:
  one:
    <<: *redis
    command: redis-server --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
    volumes: [one:/data]
  two:
    <<: *redis
    command: redis-server --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --replicaof one 6379
    volumes: [two:/data]
    depends_on: [one]
  watch:
    <<: *redis
    depends_on: [one, two]
    # Sentinel writes addresses into its file, and other networks have other addresses.
    command: [sh, -c, "cp /etc/sentinel.conf /tmp && exec redis-server /tmp/sentinel.conf --sentinel"]
    volumes: ["./sentinel.conf:/etc/sentinel.conf:ro"]
volumes: { one: {}, two: {} }
`,
    'sentinel.conf': 'sentinel resolve-hostnames yes\nsentinel monitor m one 6379 1\n',
  },
  write: async (exec, word) =>
    assert.match(
      await exec('watch', `printf 'sadd words ${word}\\nwait 1 5000\\n' | redis-cli -h "$(${master})"`),
      /^[01]\n1\n$/,
    ),
  read: async (exec) => {
    await requirePair(exec);
    return exec('watch', `redis-cli -e -h "$(${master})" smembers words`);
  },
  exercise: async (exec) => {
    for (const next of ['two', 'one']) {
      await patiently(() => exec('watch', `${ask} failover m | grep OK`));
      await patiently(async () => {
        await exec('watch', `getent hosts ${next} | grep -wF "$(${master})"`);
        await requirePair(exec);
      });
    }
  },
};

/** Sentinel knows each server once, under the address of its name, and one replicates the other. */
async function requirePair(exec: Exec): Promise<void> {
  const [known, named, link] = (
    await exec(
      'watch',
      `{ ${master}; ${ask} replicas m | sed -n '/^ip$/{n;p}'; } | sort; echo
      getent hosts one two | cut -d' ' -f1 | sort; echo
      redis-cli -h "$(${master})" info replication`,
    )
  ).split('\n\n');
  assert.equal(known, named);
  const [, seen = 'no replica'] = /slave0:ip=([^,]+),.*state=online/.exec(link) ?? [];
  assert.ok(named.split('\n').includes(seen), link);
}
