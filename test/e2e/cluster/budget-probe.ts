// Node preloads this file into the processes and threads that `makeProbe` watches. It appends a line to
// $BUDGET_RECORDS/files for each file that they read, and to $BUDGET_RECORDS/calls for each HTTP request.
import { subscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import type { ClientRequest } from 'node:http';

function record(list: 'files' | 'calls', line: string): void {
  fs.appendFileSync(`${process.env['BUDGET_RECORDS']}/${list}`, `${line}\n`);
}

// Both `require` and the command's own loader read the source with this function, even if compiled code is cached.
fs.readFileSync = new Proxy(fs.readFileSync, {
  apply: (read, self, args): unknown => {
    if (typeof args[0] === 'string') record('files', args[0]);
    return Reflect.apply(read, self, args);
  },
});

function hasRequest(message: unknown): message is { readonly request: ClientRequest } {
  return message instanceof Object && 'request' in message;
}

subscribe('http.client.request.created', (message) => {
  if (hasRequest(message))
    record('calls', `${message.request.method} ${message.request.path.split('?')[0]}`);
});
