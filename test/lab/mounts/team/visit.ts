import { listRoutes } from '../../../../src/api/ingress.ts';
import type { Outcome } from '../machines.ts';
import type { Application } from './cast.ts';
import type { Seen } from './model.ts';
import { secondUser } from './project.ts';
import type { Running, Servers } from './servers.ts';

export const showScript = 'echo "$CODE $PAY_KEY $DATABASE_URL $(cat /mounted) $REPORT_KEY"';
const table = 'create table if not exists orders (item text)';

export function insertion(row: string): string {
  return `insert into orders values ('${row}')`;
}

/**
 * Reads the rows with the address and the password that the web server has, and then adds any `row`.
 * `running`: the application's containers. null: it has no web server.
 */
export async function visit(
  servers: Servers,
  { name, host, names }: Application,
  { running, row }: { readonly running: readonly Running[]; readonly row?: string },
): Promise<Seen | null> {
  const [web, db] = [names.web, names.db].map((wanted) => running.find((one) => one.service === wanted));
  const shown = web && (await servers.exec(host, web.id, ['sh', '-c', showScript]));
  if (shown?.isOk !== true) return null;
  const [version, key, url, mounted, secondPassword = ''] = shown.output.trim().split(' ');
  const statements = [
    table,
    'select item from orders',
    ...(row === undefined ? [] : [insertion(row)]),
  ].flatMap((one) => ['-c', one]);
  const ask = async (address: string, args: readonly string[]): Promise<Outcome> =>
    db === undefined || url === ''
      ? { isOk: false, output: 'it has no database' }
      : servers.exec(host, db.id, ['psql', address.replace(/\?.*/, ''), '-wqAt', ...args]);
  const secondUrl = url.replace(/\/\/.*@/, `//${secondUser}:${secondPassword}@`);
  const second = secondPassword === '' ? null : await ask(secondUrl, ['-c', 'select 1']);
  const answer = second?.isOk === false ? second : await ask(url, statements);
  const { routes } = await servers.call(host, (client) => client.call(listRoutes, { project: name }));
  return {
    version,
    mounted,
    key,
    password: URL.parse(url)?.password ?? '',
    secondPassword,
    mounts: running.flatMap(({ service, mounts }) => mounts.map((one) => `${service} ${one}`)),
    domains: routes.map((one) => one.host),
    rows: answer.isOk ? (answer.output.match(/^row\d+$/gm) ?? []) : answer.output.trim(),
  };
}
