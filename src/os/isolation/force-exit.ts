import { constants } from 'node:os';
import type { Clock } from '../../base/clock.ts';
import { addressOf, libcFunction } from '../libc.ts';
import { isAlive, type ProcessId, signalProcess } from '../process-handle.ts';

/** How a processor makes a system call. Registers are indexes into the kernel's `user_regs_struct`. */
type Abi = {
  readonly instruction: { readonly code: bigint; readonly sizeBytes: bigint };
  readonly registerCount: number;
  readonly programCounter: number;
  /** The number of the call, and then its arguments. */
  readonly inputs: readonly number[];
  readonly result: number;
  readonly wait4: number;
  readonly exitGroup: number;
};

const abis: Readonly<Record<string, Abi>> = {
  x64: {
    instruction: { code: 0x050fn, sizeBytes: 2n }, // syscall
    registerCount: 27,
    programCounter: 16,
    inputs: [10, 14, 13, 12, 7], // rax, rdi, rsi, rdx, r10
    result: 10,
    wait4: 61,
    exitGroup: 231,
  },
  arm64: {
    instruction: { code: 0xd4000001n, sizeBytes: 4n }, // svc #0
    registerCount: 34,
    programCounter: 32,
    inputs: [8, 0, 1, 2, 3],
    result: 0,
    wait4: 260,
    exitGroup: 94,
  },
};

const requests = { poke: 4, step: 9, get: 0x4204, set: 0x4205, seize: 0x4206, interrupt: 0x4207 };
/** NT_PRSTATUS */
const generalRegisters = 1;
/** __WALL | WNOHANG */
const anyChildNow = 0x40000001;
const pageStart = ~0xfffn;

const ptrace = libcFunction('long ptrace(int request, int pid, long address, long data)');
const ptraceVector = libcFunction('long ptrace(int request, int pid, long set, uint8_t *vector)');
const waitpid = libcFunction('int waitpid(int pid, uint8_t *status, int options)');

/**
 * Makes a stopped process collect all its children, and then exit, without running any more of its own code. No signal
 * can do that (decision 0940). Out: false if the process could not be traced, and was killed instead.
 */
export async function forceExit(clock: Clock, target: ProcessId, exitCode: number): Promise<boolean> {
  const { pid } = target;
  const abi = abis[process.arch];
  const kill = (): boolean => signalProcess(target, constants.signals.SIGKILL);
  if (abi === undefined || !isAlive(target) || ptrace(requests.seize, pid, 0, 0) < 0) return !kill();
  ptrace(requests.interrupt, pid, 0, 0);
  let isKilled = false;
  // NOTE: the parent of a traced process only learns of its end after this loop has.
  for (let pauseMs = 1; ; pauseMs = longerPauseMs(pauseMs)) {
    const state = stateOf(pid);
    if (state === 'ended') return !isKilled;
    const step = state === 'stopped' ? nextCall(abi, pid, exitCode) : 'waiting';
    if (step === 'failed') isKilled = kill();
    if (step === 'advanced') pauseMs = 1;
    await clock.sleep(pauseMs);
  }
}

/** A process that is frozen, or waits for a disk, can take any time. */
export function longerPauseMs(pauseMs: number): number {
  return Math.min(pauseMs * 1.1, 1_000);
}

function stateOf(pid: number): 'running' | 'stopped' | 'ended' {
  const status = Buffer.alloc(4);
  const found = waitpid(pid, status, anyChildNow);
  if (found === 0) return 'running';
  return found > 0 && status[0] === 0x7f ? 'stopped' : 'ended';
}

/** Lets the process make one call: `wait4` until that finds no more children, and then `exit_group`. */
function nextCall(abi: Abi, pid: number, exitCode: number): 'advanced' | 'waiting' | 'failed' {
  const registers = new BigInt64Array(new ArrayBuffer(abi.registerCount * 8));
  if (!copyRegisters(requests.get, pid, registers)) return 'failed';
  const counter = registers[abi.programCounter] ?? 0n;
  const address = counter & pageStart;
  // A process also stops for a signal, before it has made the call.
  const collected = counter === address + abi.instruction.sizeBytes ? (registers[abi.result] ?? 0n) : 0n;
  const call = collected < 0n ? [abi.exitGroup, exitCode] : [abi.wait4, -1, 0, anyChildNow];
  for (const [index, register] of abi.inputs.entries()) registers[register] = BigInt(call[index] ?? 0);
  registers[abi.programCounter] = address;
  // NOTE: as with a debugger's breakpoint, only the process's own copy of the page changes.
  const isMade =
    ptrace(requests.poke, pid, address, abi.instruction.code) === 0 &&
    copyRegisters(requests.set, pid, registers) &&
    ptrace(requests.step, pid, 0, 0) === 0;
  if (!isMade) return 'failed';
  return collected === 0n ? 'waiting' : 'advanced';
}

/** Also false for a 32-bit program, whose registers have another size. */
function copyRegisters(request: number, pid: number, registers: BigInt64Array): boolean {
  const sizeBytes = BigInt(registers.byteLength);
  const vector = new BigUint64Array([addressOf(registers), sizeBytes]);
  return (
    ptraceVector(request, pid, generalRegisters, Buffer.from(vector.buffer)) === 0 &&
    vector[1] === sizeBytes
  );
}
