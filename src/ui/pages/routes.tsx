import { Globe } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { renewHostCertificate } from '../../api/certificates.ts';
import { listRoutes, type RouteSummary } from '../../api/ingress.ts';
import type { CertificateStatus } from '../../model/ingress/certificate.ts';
import { certificateText } from '../../model/ingress/certificate-text.ts';
import { uiProjectName } from '../../model/ingress/published-ui.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useProblems } from '../data/cluster.ts';
import { useQuery } from '../data/query.ts';
import { useCan } from '../data/session.ts';
import { ApplicationLink, Badge } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { ProblemCards } from '../parts/problems.tsx';
import { Table } from '../parts/table.tsx';
import { servicePath } from '../paths.ts';

const kinds = ['proxy-failed', 'route-dead', 'certificate'];

export function RoutesPage(): ReactNode {
  const problems = useProblems().filter((one) => kinds.includes(one.kind));
  return (
    <Page
      title="Routes"
      about="The proxy of every node sends requests for these addresses to a service."
    >
      <Loaded result={useQuery(listRoutes, {}, { kinds: ['service'], everyMs: 3_000 })}>
        {({ routes }) =>
          routes.length === 0 ? (
            <Empty icon={Globe} title="No routes">
              Press “Add a domain” on the page of an application, or give a service{' '}
              <code>{'x-ingress: [{host: shop.localhost, port: 3000}]'}</code>.
            </Empty>
          ) : (
            <>
              <ProblemCards problems={problems} services={[]} />
              <Routes routes={routes} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function isUi({ projectName }: RouteSummary): boolean {
  return projectName === uiProjectName;
}

function Routes({ routes }: { readonly routes: readonly RouteSummary[] }): ReactNode {
  const canRenew = useCan('change') && routes.some((one) => troubledHosts(one).length > 0);
  return (
    <Table
      label="Routes"
      rows={routes}
      keyOf={(one) => `${one.projectName} ${one.url}`}
      columns={[
        {
          title: 'Address',
          cell: ({ url, host }) =>
            host.startsWith('*') ? (
              url
            ) : (
              <a href={url} target="_blank" rel="noreferrer">
                {url}
              </a>
            ),
        },
        {
          title: 'Application',
          kind: 'wide',
          cell: (one) => (isUi(one) ? 'Flotilla' : <ApplicationLink name={one.projectName} />),
        },
        {
          title: 'Service',
          cell: (one) =>
            isUi(one) ? (
              'This web UI'
            ) : (
              <Link href={servicePath(one)}>{`${one.serviceName}:${one.port}`}</Link>
            ),
        },
        {
          title: 'Certificate',
          kind: 'wide',
          cell: (one) => <Certificate status={one.certificates[0]?.status} />,
        },
        {
          title: 'Ready',
          cell: ({ ready, containers, isInMaintenance, waitsFor }) =>
            waitsFor !== undefined ? (
              <Badge status={{ tone: 'idle', label: `Waits for ${waitsFor}` }} />
            ) : isInMaintenance === true ? (
              <Badge status={{ tone: 'warn', label: 'Maintenance' }} />
            ) : (
              <Badge
                status={{
                  label: `${ready}/${containers}`,
                  tone: ready === 0 ? 'bad' : ready < containers ? 'warn' : 'good',
                }}
              />
            ),
        },
        canRenew && {
          title: 'Actions',
          kind: 'actions',
          cell: (one) => <RenewButton hosts={troubledHosts(one)} />,
        },
      ]}
    />
  );
}

function Certificate({ status }: { readonly status: CertificateStatus | undefined }): ReactNode {
  if (status === undefined) return 'None';
  const isBad = status.state === 'failed' || status.state === 'expired';
  const isGood = status.state === 'valid' && status.problem === null;
  const tone = isBad ? 'bad' : isGood ? 'good' : 'warn';
  return <Badge status={{ label: certificateText(status, Date.now()), tone }} />;
}

/** Those of its hosts whose automatic certificate has a problem. */
function troubledHosts({ certificates }: RouteSummary): string[] {
  return certificates.flatMap(({ host, status }) =>
    status.source === 'acme' && status.problem !== null ? host : [],
  );
}

function RenewButton({ hosts }: { readonly hosts: readonly string[] }): ReactNode {
  const renew = (): void => {
    for (const host of hosts)
      startChange(`Get a certificate for ${host}`, client.call(renewHostCertificate, { host }));
  };
  return (
    hosts.length > 0 && (
      <button aria-label={`Renew ${hosts.join(', ')}`} onClick={renew}>
        Renew
      </button>
    )
  );
}
