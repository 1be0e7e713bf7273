import { basename, relative } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { walkDir } from '../../os/files.ts';
import { readTextSync } from '../../os/sync-files.ts';

const entriesMax = 20_000;

/** The error for a checkout that has no compose file at its top. `owner`: the application that has its settings. */
export async function noComposeFile(dir: string, owner: string): Promise<AppError> {
  const found: string[] = [];
  let count = 0;
  for await (const { path, kind } of walkDir(dir)) {
    if (kind === 'file' && /^(?:docker-)?compose\b.*\.ya?ml$/.test(basename(path)))
      found.push(relative(dir, path));
    count += 1;
    if (count > entriesMax) break;
  }
  const message = 'the commit has no compose file at its top';
  const [first] = found.sort((a, b) => a.length - b.length);
  if (first !== undefined && /^[\w./-]+$/.test(first))
    return new AppError({
      code: 'CLI_NO_COMPOSE_FILE',
      message: `${message}, but it has ${found.slice(0, 5).join(', ')}`,
      hint: `name the one to deploy: flotilla git update ${owner.split(' ')[0]} --file ${first}`,
    });
  const dockerfile = readTextSync(`${dir}/Dockerfile`);
  const port = /^\s*EXPOSE\s+(\d+)/im.exec(dockerfile ?? '')?.[1];
  const ports =
    port === undefined ? '' : `\n        ports: ["${Number(port) < 1024 ? 8080 : port}:${port}"]`;
  return new AppError({
    code: 'CLI_NO_COMPOSE_FILE',
    message,
    hint:
      dockerfile === null
        ? 'commit a compose.yaml'
        : 'to run its Dockerfile, commit this as compose.yaml:\n' +
          `    services:\n      web:\n        build: .\n        restart: always${ports}`,
  });
}
