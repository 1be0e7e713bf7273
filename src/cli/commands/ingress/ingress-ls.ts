import { listRoutes, type RouteSummary } from '../../../api/ingress.ts';
import {
  certificateProblemText,
  certificatesOf,
  certificateText,
} from '../../../model/ingress/certificate-text.ts';
import { proxyProblemText } from '../../../model/ingress/routes.ts';
import { formatFlag, text } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { plainLine } from '../../print/plain-text.ts';
import { type Columns, listText, type Row } from '../../print/rows.ts';
import { forShell } from '../../application/hints.ts';

const columns: Columns = {
  URL: 'URL',
  Project: 'PROJECT',
  Service: 'SERVICE',
  Port: 'PORT',
  Ready: 'READY',
  TLS: 'TLS',
  Expires: 'EXPIRES',
  Host: 'HOST',
  Path: 'PATH',
  RedirectFrom: 'REDIRECTED FROM',
};
const shown = ['URL', 'Project', 'Service', 'Port', 'Ready', 'TLS'];

export const ingressLsCommand: Definition = defineCommand('ingress ls', runIngressLs, (command) =>
  command
    .description('List routes')
    .option('-p, --project <name>', 'Only those of this application')
    .option(...formatFlag)
    .option('-q, --quiet', 'Only display URLs'),
);

async function runIngressLs({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const { routes, problems } = await client.call(listRoutes, {
    project: text(options['project']) ?? undefined,
  });
  await context.out.write(listText(options, { columns, shown, rows: routes.map(rowOf), key: 'URL' }));
  for (const one of problems)
    await context.err.write(
      forShell(context, `WARN ${one.code}: ${plainLine(proxyProblemText(one))}\n`),
    );
  for (const { host, status } of certificatesOf(routes)) {
    if (status.problem === null) continue;
    const code = status.source === 'secret' ? 'TRUST_CERTIFICATE_EXPIRES' : 'TRUST_NOT_RENEWED';
    await context.err.write(
      `WARN ${code}: ${plainLine(certificateProblemText(host, status.problem))}\n`,
    );
  }
}

function noteOf({ waitsFor, isInMaintenance }: RouteSummary): string {
  if (waitsFor !== undefined) return ` (waits for ${waitsFor})`;
  return isInMaintenance === true ? ' (maintenance)' : '';
}

function rowOf(one: RouteSummary): Row {
  const status = one.certificates[0]?.status;
  return {
    URL: one.url,
    Project: one.projectName,
    Service: one.serviceName,
    Port: String(one.port),
    Ready: `${one.ready}/${one.containers}${noteOf(one)}`,
    TLS: status === undefined ? one.tls : certificateText(status, Date.now()),
    Expires: status?.expiresMs == null ? '' : new Date(status.expiresMs).toISOString(),
    Host: one.host,
    Path: one.path,
    RedirectFrom: one.redirectFrom.join(','),
  };
}
