import type { ReactNode } from 'react';
import { listRoutes } from '../../../api/ingress.ts';
import { readOverride } from '../../../api/revisions.ts';
import { databaseKinds, databaseNames } from '../../../model/revisions/override.ts';
import { databasesIn } from '../../../spec/print/edit-databases.ts';
import { hostsIn } from '../../../spec/print/edit-routes.ts';
import { startChange } from '../../data/changes.ts';
import { useQuery } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { RemoveButton } from '../../parts/dialog.tsx';
import { Loaded, Section } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { editOverride } from './add-domain.tsx';
import { useApplications } from '../../data/cluster.ts';
import { databaseNamed } from '../../../model/data/databases.ts';

/** `text`: the override file, which only admins can change. */
type Props = { readonly project: string; readonly text: string; readonly isAdmin: boolean };

/** The tab with the domains and the databases of an application. */
export function Additions({ project }: Pick<Props, 'project'>): ReactNode {
  const isAdmin = useCan('admin');
  return (
    <Loaded result={useQuery(readOverride, { project }, { kinds: ['record'] })}>
      {({ text = '' }) => (
        <>
          <Section title="Domains">
            <Domains project={project} text={text} isAdmin={isAdmin} />
          </Section>
          <Section title="Databases">
            <Databases project={project} text={text} isAdmin={isAdmin} />
          </Section>
          {isAdmin && text !== '' && (
            <details>
              <summary>The override file, which every deployment merges last</summary>
              <pre className="card listing" tabIndex={0}>
                {text}
              </pre>
            </details>
          )}
        </>
      )}
    </Loaded>
  );
}

function Domains({ project, text, isAdmin }: Props): ReactNode {
  const routes = useQuery(listRoutes, { project }, { kinds: ['service'] }).data?.routes ?? [];
  // A host with a variable is listed with its value, as a route.
  const added = hostsIn(text).filter((one) => !one.includes('$'));
  const hosts = [...new Set([...routes.map((one) => one.host), ...added])];
  if (hosts.length === 0) return <p className="muted">{project} has no domain.</p>;
  const targetsOf = (host: string): string =>
    routes.flatMap((one) => (one.host === host ? `${one.serviceName}:${one.port}` : [])).join(', ');
  const removal = (host: string): ReactNode => (
    <RemoveButton
      what={`domain ${host}`}
      onConfirm={() =>
        void startChange(`Remove ${host}`, editOverride(project, { kind: 'remove-route', host }))
      }
    >
      <p>Visitors no longer reach {project} under this name.</p>
    </RemoveButton>
  );
  return (
    <Table
      label="Domains"
      rows={hosts}
      keyOf={(host) => host}
      columns={[
        {
          title: 'Domain',
          cell: (host) => (
            <>
              {host}
              {!added.includes(host) && <small>To remove it, edit the file that names it.</small>}
            </>
          ),
        },
        { title: 'Service', cell: targetsOf },
        isAdmin && {
          title: 'Actions',
          kind: 'actions',
          cell: (host) => added.includes(host) && removal(host),
        },
      ]}
    />
  );
}

function Databases({ project, text, isAdmin }: Props): ReactNode {
  const added = databasesIn(text);
  const services = useApplications().data?.find((one) => one.name === project)?.services ?? [];
  const servicesOf = (kind: string): string[] =>
    services.flatMap((one) => (databaseNamed(one.image) === databaseNamed(kind) ? one.serviceName : []));
  const kinds = databaseKinds.filter((kind) => added.includes(kind) || servicesOf(kind).length > 0);
  if (kinds.length === 0) return <p className="muted">No database was added to {project}.</p>;
  return (
    <Table
      label="Databases"
      rows={kinds}
      keyOf={(kind) => kind}
      columns={[
        {
          title: 'Database',
          cell: (kind) => (
            <>
              {databaseNames[kind].title}
              {!added.includes(kind) && <small>To remove it, edit the file that names it.</small>}
            </>
          ),
        },
        {
          title: 'Service',
          cell: (kind) =>
            added.includes(kind) ? databaseNames[kind].service : servicesOf(kind).join(', '),
        },
        isAdmin && {
          title: 'Actions',
          kind: 'actions',
          cell: (database) =>
            added.includes(database) && (
              <RemoveButton
                what={databaseNames[database].title}
                onConfirm={() =>
                  void startChange(
                    `Remove ${databaseNames[database].title}`,
                    editOverride(project, { kind: 'remove-database', database }),
                  )
                }
              >
                <p>
                  The database stops, and its clients are deployed without{' '}
                  <code>{databaseNames[database].variable}</code>. Its data stays until you remove its
                  volume.
                </p>
              </RemoveButton>
            ),
        },
      ]}
    />
  );
}
