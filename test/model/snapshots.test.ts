import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import {
  hasUncheckedPipe,
  shellArgv,
  strictly,
} from '../../src/actions/data-steps/container-command.ts';
import {
  chooseSnapshot,
  inheritedSnapshot,
  ofSchedule,
  tagsOf,
} from '../../src/model/data/snapshots.ts';
import { reasonIn, resticFailure } from '../../src/os/programs/restic-process.ts';

const nowMs = Date.parse('2026-03-02T00:00:00Z');

/** `ID INSTALLATION ORIGIN`; only an ID: a snapshot of 0.2.0. */
const snapshots = (...rows: string[]) =>
  rows.map((row) => {
    const [id, installation, origin] = row.split(' ');
    return {
      id,
      time: '2026-03-01T02:30:00Z',
      tags: tagsOf({ schedule: 'data', installation, origin }),
    };
  });

test('an empty snapshot is not offered as the former data', () => {
  const [full, emptyVolume, emptyBackup, newest] = snapshots('full A 1', 'b A 2', 'c A 2', 'd A 3');
  const all = [
    full,
    { ...emptyVolume, sizeBytes: 0 },
    { ...emptyBackup, sizeBytes: 900, tags: [...emptyBackup.tags, 'size=0'] },
    newest,
  ];
  expect(chooseSnapshot(all, { installation: 'A', nowMs }).warnings).toEqual([
    expect.stringContaining('--snapshot full'),
  ]);
});

test.for([
  [900, 1],
  [1_000, 0],
  [undefined, 1],
])('replaced data of 1,000 bytes is offered beside %s new bytes %s times', ([sizeBytes, count]) => {
  const [former, newest] = snapshots('a A 1', 'b A 2');
  const all = [
    { ...former, sizeBytes: 1_000 },
    { ...newest, sizeBytes },
  ];
  expect(chooseSnapshot(all, { installation: 'A', nowMs }).warnings).toHaveLength(count);
});

test('a schedule only counts what its installation has made', () => {
  const all = snapshots('old', 'a A 1', 'b A 2', 'c B 2', 'd A.7 2');
  expect(ofSchedule(all, { schedule: 'data', installation: 'A' })).toEqual([all[1], all[2]]);
  expect(ofSchedule(all, { schedule: 'other', installation: 'A' })).toEqual([]);
});

test('a restore warns of a snapshot from the future, and names the last other one', () => {
  const [a, b] = snapshots('a A 1', 'b A 1');
  const all = [a, { ...b, time: '2027-03-01T02:30:00Z' }];
  expect(chooseSnapshot(all, { installation: 'A', nowMs }).warnings).toEqual([
    expect.stringMatching(/future.*--snapshot a/),
  ]);
});

test.for<[string, string[], string, string, string[]]>([
  ['a snapshot of 0.2.0', ['old'], 'A', 'old', []],
  ['its own after one of 0.2.0', ['old', 'a A 1'], 'A', 'a', []],
  ['its own before a newer one', ['a A 1', 'b B 1'], 'A', 'a', ['--snapshot b']],
  ['its own before that of a rehearsal', ['a A 1', 'b A.7 2'], 'A', 'a', ['--snapshot b']],
  ['one of the store that it was restored from', ['a A 1', 'b B 1'], 'A.7', 'a', ['--snapshot b']],
  ["another's, with a warning", ['b B 1'], 'A', 'b', ['made by another installation']],
  ['the last of two others, and names both', ['b B 1', 'c C 1'], 'A', 'c', ['(C)', '--snapshot b']],
  ['the last one, and names that of the former volume', ['a A 1', 'b A 2'], 'A', 'b', ['--snapshot a']],
  ['the last one after a replacement, calmly', ['a A 1', 'b A 2'], 'A', 'b', ['usually fine']],
])('a restore takes %s', ([, rows, installation, id, warnings]) => {
  expect(chooseSnapshot(snapshots(...rows), { installation, nowMs })).toMatchObject({
    snapshot: { id },
    warnings: warnings.map((one) => expect.stringContaining(one)),
  });
});

test.for<[string, boolean]>([
  ['dump | gzip', true],
  ['echo "$(dump|gzip)"', true],
  [`dump -F '|' -x "a|b $USER" \\| || true`, false],
])('%s needs pipefail: %s', ([command, hasPipe]) => {
  expect(shellArgv(command).join().includes('pipefail')).toBe(hasPipe);
});

test.for<[string, number]>([
  ['for db in a b; do test $db = b; done | cat', 1],
  ['false | cat; echo rest', 1],
  ['false\necho stale', 1],
  ['false || true; echo rows | cat', 0],
])('the dump %j ends with %i', ([command, code]) => {
  const [program, ...args] = shellArgv(strictly(command));
  expect(spawnSync(program, args).status).toBe(code);
});

test.for<[string, boolean]>([
  [`su - postgres -c 'pg_dump | gzip'`, true],
  ['/bin/sh -ec "pg_dump | gzip"', true],
  [`bash -o pipefail -c 'pg_dump | gzip'`, false],
  [`su postgres -c 'pg_dump' | gzip`, false],
  [`psql -c 'select 1 | 2'`, false],
])('%s hides a pipe in a second shell: %s', ([command, isHidden]) => {
  expect(hasUncheckedPipe(command)).toBe(isHidden);
});

test('a message hides the keys of the storage, but no word that equals the password', () => {
  const variables = { RESTIC_PASSWORD: 'repo', AWS_SECRET_ACCESS_KEY: 'k3y' };
  expect(resticFailure({ variables }, 'k3y: Is there a repository').message).toBe(
    '***: Is there a repository',
  );
});

test("restic's reason is shown without its stack trace, and not as JSON", () => {
  const trace =
    'read-only file system\nmain.lockRepo\n\tcmd/restic/lock.go:21\nruntime.goexit\n\truntime/asm_amd64.s:1594';
  expect(reasonIn(`${trace}\nunable to create lock`)).toBe(
    'read-only file system unable to create lock',
  );
  expect(reasonIn('{"message_type":"exit_error","code":11,"message":"already locked"}')).toBe(
    'already locked',
  );
});

test.for([
  [
    'Fatal: unable to open config file: Head "http://a/config": dial tcp 10.0.0.1:80: connect: connection refused',
    true,
  ],
  ['unable to create lock in backend: repository is already locked exclusively by PID 7', true],
  ['no progress for 90 seconds', true],
  ['Fatal: unable to open config file: unexpected HTTP response (503): 503 Service Unavailable', true],
  ['Fatal: wrong password or no key found', false],
  ['Fatal: repository does not exist: unable to open config file', false],
  ['the repository keeps failing: Stat(<config/>) returned error: Access Denied', false],
])('whether "%s" is temporary', ([text, expected]) => {
  expect(resticFailure({ variables: {} }, text).isTemporary).toBe(expected);
});

test('a restored store inherits the last snapshot that its schedule had made before its own first one', () => {
  const all = ['A', 'A', 'B', 'A.2', 'A', 'A.2'].map((installation, at) => ({
    id: String(at),
    time: '',
    tags: tagsOf({ schedule: 'data', installation }),
  }));
  expect(inheritedSnapshot(all, { schedule: 'data', installation: 'A.2' })).toBe(all[1]);
  expect(inheritedSnapshot(all, { schedule: 'data', installation: 'B' })).toBeUndefined();
});
