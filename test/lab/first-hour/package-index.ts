import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { condaPrefix } from '../../e2e/programs.ts';

export const cacheDir = '/var/cache/flotilla/first-hour';
export const npmCache = join(cacheDir, 'npm');
const wheelsDir = join(cacheDir, 'wheels');

export function pythonPrefix(): Promise<string> {
  const packages = 'python=3.11 django=5.2 gunicorn whitenoise dj-database-url psycopg pymysql flask';
  return condaPrefix(...packages.split(' '));
}

/**
 * The machines of a lab reach no registry. This server gives them what npm has fetched into `npmCache`, and the
 * wheels below /wheels/.
 */
export async function startPackageIndex(): Promise<{
  readonly port: number;
  readonly close: () => void;
}> {
  let cached = new Map<string, { origin: string; file: string }>();
  const server = createServer(({ url = '', headers }, response) => {
    const path = decodeURIComponent(url);
    if (path === '/wheels/') {
      const links = readdirSync(wheelsDir).map((name) => `<a href="${name}">${name}</a>`);
      return void response.setHeader('content-type', 'text/html').end(links.join('\n'));
    }
    if (path.startsWith('/wheels/'))
      return void response.end(readFileSync(join(wheelsDir, basename(path))));
    if (!cached.has(path)) cached = readNpmCache();
    const found = cached.get(path);
    if (found === undefined) return void response.writeHead(404).end('{}');
    const content = readFileSync(found.file);
    if (path.endsWith('.tgz')) return void response.end(content);
    response.setHeader('content-type', 'application/json');
    response.end(content.toString().replaceAll(found.origin, `http://${headers.host}`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: server.address().port, close: () => server.close().closeAllConnections() };
}

/** By the path of the request. Each line of npm's index is a hash, a tab and an entry. */
function readNpmCache(): Map<string, { origin: string; file: string }> {
  const lines = globSync(`${npmCache}/_cacache/index-v5/*/*/*`).flatMap((file) =>
    readFileSync(file, 'utf8').split('\n'),
  );
  const entries = lines.filter(Boolean).map((line) => JSON.parse(line.slice(line.indexOf('\t'))));
  return new Map(
    entries.flatMap(({ metadata, integrity }) => {
      if (!metadata?.url || !integrity) return [];
      const { origin, pathname } = new URL(metadata.url);
      const [algorithm, digest] = integrity.split(' ')[0].split('-');
      const hex = Buffer.from(digest, 'base64').toString('hex');
      const file = `${npmCache}/_cacache/content-v2/${algorithm}/${hex.replace(/^(..)(..)/, '$1/$2/')}`;
      return [[decodeURIComponent(pathname), { origin, file }]];
    }),
  );
}

/** Packs the installed packages again. The wheel psycopg-binary is empty, so psycopg uses the image's libpq. */
const packWheels = `
import importlib.metadata, re, sys, zipfile
def wheel(name, version):
    stem = re.sub(r'[-.]', '_', name).lower() + '-' + version
    return stem + '.dist-info/', zipfile.ZipFile(f'{sys.argv[1]}/{stem}-py3-none-any.whl', 'w')
header = 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n'
for one in importlib.metadata.distributions():
    if not one.files or one.name in ('pip', 'setuptools', 'wheel'): continue
    with wheel(one.name, one.version)[1] as archive:
        for file in one.files:
            is_local = file.parts[0] == '..' or file.suffix == '.pyc' or file.name == 'direct_url.json'
            if not is_local and file.locate().exists():
                archive.write(file.locate(), str(file))
version = importlib.metadata.version('psycopg')
info, archive = wheel('psycopg-binary', version)
with archive:
    archive.writestr(info + 'METADATA', f'Metadata-Version: 2.1\\nName: psycopg-binary\\nVersion: {version}\\n')
    archive.writestr(info + 'WHEEL', header)
    archive.writestr(info + 'RECORD', '')
`;

export async function makeWheels(): Promise<void> {
  if (existsSync(wheelsDir)) return;
  mkdirSync(`${wheelsDir}.new`, { recursive: true });
  await promisify(execFile)(`${await pythonPrefix()}/bin/python`, [
    '-c',
    packWheels,
    `${wheelsDir}.new`,
  ]);
  renameSync(`${wheelsDir}.new`, wheelsDir);
}
