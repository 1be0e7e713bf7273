import { AppError } from '../../base/app-error.ts';
import { randomId } from '../../base/ids.ts';
import type { Random } from '../../base/random.ts';
import {
  listOf,
  literal,
  object,
  parseTolerant,
  problemsText,
  type Shape,
  struct,
  text,
  integer,
} from '../../base/shape.ts';
import type { Disk } from '../../os/disk.ts';
import type { MemberId } from '../../raft/types.ts';
import { readJson, writeJson } from './durable-json.ts';
import { repairHint } from './repair-hint.ts';

/**
 * The owner of a data directory. It is written once, before anything else; only `restore` and `recover`
 * replace it.
 */
export type Identity = {
  readonly format: 1;
  readonly clusterId: string;
  /**
   * Increases when a cluster is restored, or recovered after losing its quorum, so that earlier members can't
   * come back.
   */
  readonly incarnation: number;
  readonly memberId: MemberId;
  /** The voters before the first entry of the log: every member of the cluster starts from this state. */
  readonly firstVoters: readonly MemberId[];
  /** The initial addresses; the log contains later ones. */
  readonly knownPeers: readonly { readonly id: MemberId; readonly address: string }[];
};

const fileName = 'identity.json';

export function firstIdentity(random: Random): Identity {
  const memberId = randomId(random);
  return {
    format: 1,
    clusterId: randomId(random),
    incarnation: 1,
    memberId,
    firstVoters: [memberId],
    knownPeers: [],
  };
}

/**
 * The time in seconds: another machine may have continued from the same state, and the later one has to be recognizable
 * as such.
 */
export function incarnationAfter(former: number, nowMs: number): number {
  return Math.max(former + 1, Math.floor(nowMs / 1000));
}

/** Cluster and incarnation, to compare logs, snapshots and peers. */
export function clusterKey(identity: Identity): string {
  return `${identity.clusterId}.${identity.incarnation}`;
}

export const identityShape: Shape<Identity> = struct<Identity>({
  format: literal(1),
  clusterId: text,
  incarnation: integer,
  memberId: text,
  firstVoters: listOf(text),
  knownPeers: listOf(struct<Identity['knownPeers'][number]>({ id: text, address: text })),
});

export function readIdentity(disk: Disk, dir: string): Identity | null {
  const value = readJson(disk, dir, fileName);
  if (value === undefined) return null;
  const format = parseTolerant(object({ format: integer }), value, fileName);
  if (format.kind === 'parsed' && format.value.format !== 1)
    throw new AppError({
      code: 'MANAGER_WAL_FOREIGN',
      message: `${dir} has format ${format.value.format}, this version reads format 1`,
      hint: 'start the version of Flotilla that wrote it',
    });
  const identity = parseTolerant(identityShape, value, fileName);
  if (identity.kind === 'refused') throw unreadable(dir, problemsText(identity.problems));
  return identity.value;
}

export function writeIdentity(disk: Disk, dir: string, identity: Identity): void {
  disk.makeDir(dir);
  writeJson(disk, dir, fileName, identity);
}

function unreadable(dir: string, what: string): AppError {
  return new AppError({
    code: 'MANAGER_STORE_DAMAGED',
    message: `${dir}/${fileName} is not readable: ${what}`,
    hint: repairHint,
  });
}
