// Follows docs/guide/tutorial.md. It runs in the namespace of guest-tutorial.sh, where it is the git host
// and the CA. Prints a line for run.sh after each command.
import { execSync, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request as forward } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { startGitServer } from '../e2e/git-server.ts';
import { Shell } from '../manual/shell.ts';
import { stepsOf } from '../manual/tutorial.ts';

const page = readFileSync(join(import.meta.dirname, '../../docs/guide/tutorial.md'), 'utf8');
process.chdir('/srv/internet');

execSync(
  'git init -q --bare -b main acme/shop.git && git -C acme/shop.git config http.receivepack true',
);
const git = await startGitServer(process.cwd());
createServer({ key: readFileSync('key.pem'), cert: readFileSync('cert.pem') }, (request, response) => {
  const { method, headers, url } = request;
  request.pipe(
    forward(`${git.url}${url}`, { method, headers, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    ),
  );
}).listen(443);

const pebble = {
  listenAddress: ':14000',
  managementListenAddress: ':15000',
  certificate: 'cert.pem',
  privateKey: 'key.pem',
  httpPort: 80,
};
writeFileSync('pebble.json', JSON.stringify({ pebble }));
spawn('env', ['PEBBLE_VA_NOSLEEP=1', 'pebble', '-config', 'pebble.json'], { stdio: 'ignore' });
execSync(
  'curl -fs --retry 300 --retry-delay 1 --retry-connrefused -o root.pem https://ca.example.com:15000/roots/0',
);

// What a reader already has: a token, a configured git, and a curl that trusts the CA.
mkdirSync('/home/laptop');
writeFileSync('/home/laptop/token.txt', 'a-token\n');
writeFileSync('/home/laptop/.gitconfig', '[user]\nname = Team\nemail = team@example.com\n');
writeFileSync('/home/laptop/.curlrc', 'cacert = /srv/internet/root.pem\n');

function shellOn(name: string, dir: string, enter: string[]): Shell {
  return new Shell(
    {
      name,
      dir,
      start: (argv, options) => spawn('env', [`HOME=${dir}`, ...enter, ...argv], options),
      log: (lines) => execSync(`journalctl --no-pager -o cat -n ${lines} -u flotilla`).toString(),
    },
    1_200_000,
  );
}
const laptop = shellOn('laptop', '/home/laptop', []);
const server = shellOn('server', '/root', ['nsenter', '--target=1', '--net']);

for (const step of stepsOf(page)) {
  if (step.kind === 'file') writeFileSync(join(laptop.cwd, step.name), step.text);
  else {
    await (step.machine === 'server' ? server : laptop).check(step);
    console.log(`vm: ok ${step.text}`);
  }
}
process.exit(0);
