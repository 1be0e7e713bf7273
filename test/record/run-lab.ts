// run-lab.ts NAME COMMAND…: runs a lab for the Makefile, and records its pass.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { recordRuns } from './record.ts';

const [name, program, ...args] = process.argv.slice(2);
// A part of a lab, or its run with another version, is no pass.
let isWhole = ['ONLY', 'FAULTS', 'RELEASE'].every((variable) => !process.env[variable]);
const lab = spawn(program, args, { stdio: 'inherit' });
// The terminal sends Ctrl-C to the lab as well, which then removes its machines.
process.on('SIGINT', () => (isWhole = false));
process.on('SIGTERM', () => {
  isWhole = false;
  lab.kill();
});
const [code] = await once(lab, 'exit');
if (code === 0 && isWhole) recordRuns([{ name, result: 'passed', seconds: process.uptime() }]);
process.exitCode = code ?? 1;
