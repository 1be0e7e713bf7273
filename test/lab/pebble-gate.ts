// pebble-gate.ts DIR: passes ACME requests from port 14000 to pebble. Those whose path begins with the text in DIR/hold
// are never answered, and create DIR/held.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:https';
import { join } from 'node:path';

const file = (name: string): string => join(process.argv[2] ?? '', name);
const [cert, key, ca] = ['server.pem', 'server.key', 'root.pem'].map((name) => readFileSync(file(name)));

createServer({ cert, key }, (incoming, response) => {
  const { url: path = '', method, headers } = incoming;
  if (existsSync(file('hold')) && path.startsWith(readFileSync(file('hold'), 'utf8')))
    return writeFileSync(file('held'), '');
  const onward = request({ host: '127.0.0.1', port: 14001, path, method, headers, ca }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
  );
  onward.on('error', () => response.destroy());
  incoming.pipe(onward);
}).listen(14000);
