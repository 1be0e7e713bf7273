import { sessionS } from './encryption-rules.ts';

// Which probes a node sends to a peer, and what their answers mean. Pure. All sizes are those inside the tunnel.

export type Path = {
  /** Older versions and some firewalls drop probes. Until a peer has answered one, only its handshakes count. */
  readonly answersProbes: boolean;
  /** The peer's containers get no new connections. */
  readonly isBroken: boolean;
  /** The largest packet that arrives, if larger ones vanish. */
  readonly limitBytes: number | null;
  /** Rounds in a row without an answer, and with one. */
  readonly misses: number;
  readonly answers: number;
  /** The search for the limit, after a large probe was lost. */
  readonly search: { readonly rounds: number; readonly largestBytes: number } | null;
};

export type Round = {
  /** The largest answer; 0 if there was none. */
  readonly answerBytes: number;
  /** The largest packet that should arrive, according to the kernel. */
  readonly fullBytes: number;
  /** The age of WireGuard's last handshake with the peer; Infinity if there was none. */
  readonly handshakeAgeS: number;
};

export const newPath: Path = {
  answersProbes: false,
  isBroken: false,
  limitBytes: null,
  misses: 0,
  answers: 0,
  search: null,
};

export const roundsToDecide = 3;
export const peersPerRound = 32;
const roundsPerLarge = 10;
const smallBytes = 32;
const searchedBytes: readonly number[] = [1424, 1392, 1360, 1328, 1280, 1200, 1024, 640];

/** A doubt is settled with three copies of a probe, so that a path that loses some packets stays as it is. */
export function probeSizes(path: Path, fullBytes: number): number[] {
  if (path.misses > 0) return isInDoubt(path) ? [smallBytes, smallBytes, smallBytes] : [smallBytes];
  const usedBytes = usedSize(path, fullBytes);
  if (path.search !== null)
    return [
      smallBytes,
      usedBytes,
      usedBytes,
      usedBytes,
      ...searchedBytes.filter((one) => one < usedBytes),
    ];
  return isLargeDue(path) ? [...new Set([smallBytes, usedBytes, fullBytes])] : [smallBytes];
}

/** The path after a round with the probes of `probeSizes`. */
export function afterRound(path: Path, round: Round): Path {
  if (round.answerBytes === 0) return afterMiss(path, round);
  const answers = path.answers + 1;
  const isBroken = path.isBroken && path.answersProbes && answers < roundsToDecide;
  return { ...path, answersProbes: true, isBroken, misses: 0, answers, ...sizesAfter(path, round) };
}

function afterMiss(path: Path, { handshakeAgeS }: Round): Path {
  const misses = path.misses + 1;
  if (misses < roundsToDecide) return { ...path, misses, answers: 0 };
  // A handshake in the middle of the misses shows that the path works, and that the peer has stopped answering.
  const isIgnored = handshakeAgeS > roundsPerLarge && handshakeAgeS < misses - roundsPerLarge;
  const answersProbes = path.answersProbes && !isIgnored;
  const isBroken = answersProbes || handshakeAgeS > sessionS;
  return { ...path, answersProbes, isBroken, misses, answers: 0, search: null };
}

function sizesAfter(path: Path, { answerBytes, fullBytes }: Round): Partial<Path> {
  if (answerBytes >= fullBytes) return { limitBytes: null, search: null };
  if (answerBytes >= usedSize(path, fullBytes)) return { search: null };
  if (path.misses > 0) return {};
  if (path.search === null) return isLargeDue(path) ? { search: { rounds: 0, largestBytes: 0 } } : {};
  const rounds = path.search.rounds + 1;
  const largestBytes = Math.max(path.search.largestBytes, answerBytes);
  if (rounds < roundsToDecide) return { search: { rounds, largestBytes } };
  return {
    search: null,
    limitBytes: searchedBytes.find((one) => one <= largestBytes) ?? path.limitBytes,
  };
}

/** Whether people are told. WireGuard repeats a lost handshake after 5 s, and the first one may take three tries. */
export function isSilent({ isBroken, answersProbes, misses }: Path): boolean {
  return isBroken && misses >= (answersProbes ? 8 : 20);
}

/** The peers of one round: the next ones in turn, and as many whose paths are in doubt. */
export function peersOfRound<T>(peers: readonly T[], round: number, pathOf: (peer: T) => Path): T[] {
  const start = (round * peersPerRound) % peers.length;
  const inTurn = [...peers.slice(start), ...peers.slice(0, start)];
  const inDoubt = inTurn.slice(peersPerRound).filter((one) => isInDoubt(pathOf(one)));
  return [...inTurn.slice(0, peersPerRound), ...inDoubt.slice(0, peersPerRound)];
}

function isInDoubt({ misses, isBroken, search }: Path): boolean {
  return misses > 0 ? misses < roundsToDecide : isBroken || search !== null;
}

function isLargeDue({ answers }: Path): boolean {
  return answers % roundsPerLarge === 1;
}

function usedSize({ limitBytes }: Path, fullBytes: number): number {
  return Math.min(limitBytes ?? fullBytes, fullBytes);
}
