import { Globe } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { listRoutes, type ProxyProblem, type RouteSummary } from '../../api/ingress.ts';
import type { CertificateStatus } from '../../model/certificate.ts';
import { certificatesOf, certificateText } from '../../model/certificate-text.ts';
import { useQuery } from '../data/query.ts';
import { ApplicationLink, Badge } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { servicePath } from '../paths.ts';

export function RoutesPage(): ReactNode {
  return (
    <Page
      title="Routes"
      about="The proxy of every node sends requests for these addresses to a service."
    >
      <Loaded result={useQuery(listRoutes, {}, { kinds: ['service'], everyMs: 3_000 })}>
        {({ routes, problems }) =>
          routes.length === 0 ? (
            <Empty icon={Globe} title="No routes">
              A service gets one with <code>{'x-ingress: [{host: shop.localhost, port: 3000}]'}</code>.
            </Empty>
          ) : (
            <>
              {problems.length > 0 && <Problems problems={problems} />}
              <CertificateProblems routes={routes} />
              <Routes routes={routes} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Routes({ routes }: { readonly routes: readonly RouteSummary[] }): ReactNode {
  return (
    <Table
      label="Routes"
      rows={routes}
      keyOf={(one) => one.url}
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
          cell: (one) => <ApplicationLink name={one.projectName} />,
        },
        {
          title: 'Service',
          cell: (one) => <Link href={servicePath(one)}>{`${one.serviceName}:${one.port}`}</Link>,
        },
        {
          title: 'Certificate',
          kind: 'wide',
          cell: (one) => <Certificate status={one.certificates[0]?.status} />,
        },
        {
          title: 'Ready',
          cell: ({ ready, containers }) => (
            <Badge
              status={{
                label: `${ready}/${containers}`,
                tone: ready === 0 ? 'bad' : ready < containers ? 'warn' : 'good',
              }}
            />
          ),
        },
      ]}
    />
  );
}

function Problems({ problems }: { readonly problems: readonly ProxyProblem[] }): ReactNode {
  return (
    <Table
      label="Nodes that don't serve the routes"
      rows={problems}
      keyOf={(one) => `${one.node} ${one.message}`}
      columns={[
        { title: 'Node', cell: (one) => <Badge status={{ label: one.node, tone: 'bad' }} /> },
        { title: 'Problem', cell: (one) => one.message },
        { title: 'Fix', kind: 'wide', cell: (one) => one.hint },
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

function CertificateProblems({ routes }: { readonly routes: readonly RouteSummary[] }): ReactNode {
  const rows = certificatesOf(routes).filter((one) => one.status.problem !== null);
  if (rows.length === 0) return null;
  return (
    <Table
      label="Certificates that need attention"
      rows={rows}
      keyOf={(one) => one.host}
      columns={[
        { title: 'Host', cell: (one) => one.host },
        { title: 'Problem', cell: (one) => one.status.problem?.message },
        { title: 'Fix', kind: 'wide', cell: (one) => one.status.problem?.hint },
      ]}
    />
  );
}
