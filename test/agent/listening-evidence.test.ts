import { expect, test } from 'vitest';
import { failureEvidence } from '../../src/agent/failure-evidence.ts';

test.for([
  [{ open: [3000], local: [9229] }, /^refused$/],
  [{ open: [], local: [53] }, /^refused$/],
  [{ open: [8000], local: [] }, /listens on 8000$/],
  [{ open: [], local: [3000] }, /only listens on localhost:3000/],
] as const)('a failed health check of a container with the ports %j says %s', async ([ports, text]) => {
  const containers = {
    get: () => ({ exposedPorts: ['3000/tcp'], healthLog: [{ exitCode: 1, output: 'refused' }] }),
    logs: () => [],
    listeningPorts: () => ports,
  };
  expect((await failureEvidence(containers, 'web')).health).toMatch(text);
});

test("the stack frames of libraries don't push the error out of the last lines", async () => {
  const own = ['Error: no such table', '    at list (/app/notes.js:3:1)'];
  const lines = [
    ...own,
    ...Array.from({ length: 30 }, () => '    at next (/app/node_modules/a/b.js:1:1)'),
  ];
  const logs = (_, { tailLines }) => lines.slice(-tailLines).map((text) => ({ text }));
  expect((await failureEvidence({ get: () => null, logs }, 'web')).log).toEqual(own);
});
