import process from 'node:process';
import { expect, test } from 'vitest';
import { listProcesses, parseProcessTable } from '../../src/os/process-table.ts';
import { needsProgram } from '../capabilities.ts';

const text = `UID          PID    PPID  C STIME TTY          TIME CMD
root           7       1  0 09:10 ?        00:00:01 nginx: master process
www           42       7  3 09:11 ?        00:00:02 nginx: worker process
`;

test('only the given processes are listed, and the last column keeps its spaces', () => {
  expect(parseProcessTable(text, new Set([42]))).toEqual({
    titles: ['UID', 'PID', 'PPID', 'C', 'STIME', 'TTY', 'TIME', 'CMD'],
    processes: [['www', '42', '7', '3', '09:11', '?', '00:00:02', 'nginx: worker process']],
  });
  expect(parseProcessTable('CMD\nsh\n', new Set([42]))).toBeNull();
});

test('the options of ps choose the columns', needsProgram('ps'), async () => {
  expect(await listProcesses([process.pid], ['-eo', 'pid,ppid'])).toEqual({
    titles: ['PID', 'PPID'],
    processes: [[String(process.pid), String(process.ppid)]],
  });
  await expect(listProcesses([1], ['-eo', 'comm'])).rejects.toMatchObject({ code: 'OS_PS_FAILED' });
  await expect(listProcesses([1], ['--wrong'])).rejects.toMatchObject({ code: 'OS_PS_FAILED' });
});
