import { Globe } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { listRoutes, type ProxyProblem, type RouteSummary } from '../../api/ingress.ts';
import { useQuery } from '../data/query.ts';
import { ApplicationLink, Badge } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { servicePath } from '../paths.ts';

const tlsTitles = {
  auto: 'Automatic',
  internal: 'Internal CA',
  secret: 'From a secret',
  off: 'None',
} as const;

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
        { title: 'Certificate', kind: 'wide', cell: (one) => tlsTitles[one.tls] },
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
