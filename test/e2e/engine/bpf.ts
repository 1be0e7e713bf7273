/** The input of a filter: `struct seccomp_data` of seccomp(2). */
export type SystemCall = {
  readonly arch: number;
  readonly number: number;
  readonly args: readonly number[];
};

/** The 64-bit and the 32-bit programs of this machine: AUDIT_ARCH_*, and the numbers of their system calls. */
export const [wide, narrow] =
  process.arch === 'arm64'
    ? [
        { arch: 0xc00000b7, socket: 198 },
        { arch: 0x40000028, socket: 281 },
      ]
    : [
        { arch: 0xc000003e, socket: 41 },
        { arch: 0x40000003, socket: 359 },
      ];

/**
 * Interprets a compiled seccomp filter, to test system calls that this kernel or CPU does not have. Returns
 * SECCOMP_RET_*.
 * In: instructions of 8 bytes (code, jump if true, jump if false, value), little-endian. Source:
 * linux/filter.h, linux/bpf_common.h.
 */
export function runFilter(program: Buffer, call: SystemCall): number {
  const data = Buffer.alloc(64);
  data.writeInt32LE(call.number, 0);
  data.writeUInt32LE(call.arch, 4);
  call.args.forEach((value, index) => data.writeBigUInt64LE(BigInt(value), 16 + 8 * index));
  let accumulator = 0;
  for (let at = 0; at * 8 < program.length; at += 1) {
    const code = program.readUInt16LE(at * 8);
    const value = program.readUInt32LE(at * 8 + 4);
    const jump = (isTrue: boolean): number => program.readUInt8(at * 8 + (isTrue ? 2 : 3));
    switch (code) {
      case 0x20:
        accumulator = data.readUInt32LE(value);
        break; // ld [value]
      case 0x54:
        accumulator = (accumulator & value) >>> 0;
        break; // and #value
      case 0x05:
        at += value;
        break; // ja
      case 0x15:
        at += jump(accumulator === value);
        break; // jeq
      case 0x25:
        at += jump(accumulator > value);
        break; // jgt
      case 0x35:
        at += jump(accumulator >= value);
        break; // jge
      case 0x45:
        at += jump((accumulator & value) !== 0);
        break; // jset
      case 0x06:
        return value; // ret
      default:
        throw new Error(`instruction ${at} has the unknown code 0x${code.toString(16)}`);
    }
  }
  throw new Error('the filter ends without a result');
}
