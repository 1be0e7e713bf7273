import { CircleArrowUp } from 'lucide-react';
import { lazy, type ReactNode } from 'react';
import { Link, Redirect } from 'wouter';
import { listRoutes } from '../../../api/ingress.ts';
import { findNewerImages, updateImages } from '../../../api/sources.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { problemsOfProject } from '../../../model/problems/problem.ts';
import { useApplications, useJobs, useProblems } from '../../data/cluster.ts';
import { useQuery } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import type { Application } from '../../data/status.ts';
import { Logs, Timeline } from '../../inspect/views.ts';
import { Badge, ImageName, Ports, replicasText, Squares } from '../../parts/marks.tsx';
import { Note } from '../../parts/notes.tsx';
import { Loaded, Loading, NotFound, Page, Tabs } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { ProblemCards } from '../../parts/problems.tsx';
import { applicationPath, servicePath } from '../../paths.ts';
import { useGitSources } from '../git/controls.tsx';
import { usePreviewParent } from '../git/preview-parent.ts';
import { JobRuns, Jobs } from '../jobs.tsx';
import { AddDatabase } from './add-database.tsx';
import { AddDomain } from './add-domain.tsx';
import { RemoveApplication, RunButtons, ScaleButton } from './controls.tsx';
import { Mounts } from './mounts.tsx';
import { RunningVersion } from './running-version.tsx';

const Graph = lazy(async () => ({ default: (await import('./graph.tsx')).Graph }));
const History = lazy(async () => ({ default: (await import('./history.tsx')).History }));
const Variables = lazy(async () => ({ default: (await import('./variables.tsx')).Variables }));
const Additions = lazy(async () => ({ default: (await import('./additions.tsx')).Additions }));
const Permits = lazy(async () => ({ default: (await import('./permits.tsx')).Permits }));
const Editor = lazy(async () => ({ default: (await import('../editor/editor.tsx')).Editor }));
const Runs = lazy(async () => ({ default: (await import('../git/runs.tsx')).Runs }));
const Previews = lazy(async () => ({ default: (await import('../git/previews.tsx')).Previews }));
const Backups = lazy(async () => ({
  default: (await import('../backups/application-backups.tsx')).ApplicationBackups,
}));

/** These tabs also make an application, so they work before it exists. */
const firstTabs = ['edit', 'variables', 'repository', 'backups', 'permits'];

export function ApplicationPage({
  project,
  tab,
}: {
  readonly project: string;
  readonly tab: string;
}): ReactNode {
  const canChange = useCan('change');
  const isAdmin = useCan('admin');
  const sources = useGitSources();
  const source = sources.data?.find((one) => one.project === project);
  const hasPreviews = (source?.previews ?? []).length > 0;
  const applications = useApplications();
  // The files and variables of a preview come from its application.
  const isKnown =
    source !== undefined || applications.data?.some((one) => one.name === project) === true;
  const parent = usePreviewParent(project, isKnown);
  const canEdit = canChange && parent === null;
  const jobs = (useJobs().data ?? []).filter((one) => one.projectName === project);
  const view = (all: readonly Application[]): ReactNode => {
    const found = all.find((one) => one.name === project);
    const exists = found !== undefined;
    if (!exists && sources.data === undefined && sources.problem === null) return <Loading />;
    if (parent !== null && (!exists || tab === 'repository'))
      return <Redirect to={`${applicationPath(parent)}/previews`} replace />;
    if (!exists && source === undefined && !firstTabs.includes(tab))
      return <NotFound what="application" />;
    const hasServices = exists && found.services.length > 0;
    const controls = found && (
      <>
        {canEdit && tab !== 'edit' && (
          <AddDomain application={found} hasRepository={source !== undefined} />
        )}
        {tab !== 'edit' && <AddDatabase application={found} />}
        <RunButtons project={project} services={found.services} />
        {canEdit && <RemoveApplication application={found} hasRepository={source !== undefined} />}
      </>
    );
    const jobsView = (
      <>
        <Jobs jobs={jobs} />
        <JobRuns jobs={jobs} />
      </>
    );
    return (
      <Page
        title={project}
        parents={[
          ['Applications', '/applications'],
          ...(parent === null
            ? []
            : [[`Previews of ${parent}`, `${applicationPath(parent)}/previews`] as const]),
        ]}
        badge={<Badge status={found?.status ?? { tone: 'idle', label: 'Not deployed' }} />}
        about={found && <Ports urls={found.urls} ports={found.services.flatMap((one) => one.ports)} />}
        actions={canChange && controls}
      >
        <Tabs
          base={applicationPath(project)}
          current={
            tab !== '' || hasServices
              ? tab
              : jobs.length > 0
                ? 'jobs'
                : exists
                  ? 'history'
                  : 'repository'
          }
          tabs={[
            hasServices && {
              path: '',
              title: 'Services',
              view: (
                <Services
                  application={found}
                  version={<RunningVersion project={project} source={source} canDeploy={canEdit} />}
                />
              ),
            },
            jobs.length > 0 && { path: 'jobs', title: 'Jobs', view: jobsView },
            exists && { path: 'logs', title: 'Logs', view: <Logs source={{ project }} /> },
            exists && {
              path: 'history',
              title: 'History',
              group: 'Deployments',
              view: <History project={project} source={source} />,
            },
            source !== undefined && {
              path: 'repository',
              title: 'Repository',
              group: 'Deployments',
              view: <Runs source={source} />,
            },
            source !== undefined &&
              hasPreviews && {
                path: 'previews',
                title: 'Previews',
                group: 'Deployments',
                view: <Previews source={source} />,
              },
            canEdit && {
              path: 'edit',
              title: 'Editor',
              group: 'Configuration',
              view: <Editor project={project} />,
            },
            canEdit && {
              path: 'variables',
              title: 'Variables',
              group: 'Configuration',
              view: <Variables project={project} source={source} />,
            },
            canEdit &&
              exists && {
                path: 'domains',
                title: 'Domains and databases',
                group: 'Configuration',
                view: <Additions project={project} />,
              },
            canEdit && { path: 'backups', title: 'Backups', view: <Backups project={project} /> },
            canEdit &&
              isAdmin && {
                path: 'permits',
                title: 'Permits',
                group: 'Configuration',
                view: <Permits project={project} hasPreviews={hasPreviews} />,
              },
          ]}
        />
      </Page>
    );
  };
  return <Loaded result={applications}>{view}</Loaded>;
}

function Services({
  application: { name: project, services, urls },
  version,
}: {
  readonly application: Application;
  readonly version: ReactNode;
}): ReactNode {
  const canChange = useCan('change');
  const images =
    useQuery(findNewerImages, { project }, { kinds: ['revision'], everyMs: 15 * 60_000 }).data ?? [];
  const newer = images.filter((one) => one.isNewer).map((one) => one.service);
  const routes = useQuery(listRoutes, { project }, { kinds: ['service'] }).data?.routes ?? [];
  const urlsOf = (service: string): string[] =>
    routes.filter((one) => one.serviceName === service).map((one) => one.url);
  const problems = problemsOfProject(useProblems(), { name: project, urls });
  const unknown = images.filter((one) => one.problem !== undefined);
  const update = () =>
    startChange(
      `Update ${project}`,
      client.events(updateImages, { project, body: { services: newer } }),
    );
  return (
    <>
      <ProblemCards problems={problems} services={services} />
      {newer.length > 0 && (
        <Note tone="info">
          <div className="spread">
            <p>
              The registry has a newer image for <strong>{newer.join(', ')}</strong>.
            </p>
            {canChange && (
              <button className="primary" onClick={update}>
                <CircleArrowUp /> Update
              </button>
            )}
          </div>
        </Note>
      )}
      {version}
      <Table
        label="Services"
        rows={services}
        keyOf={(one) => one.id}
        columns={[
          { title: 'Service', cell: (one) => <Link href={servicePath(one)}>{one.serviceName}</Link> },
          { title: 'Status', cell: (one) => <Badge status={one.status} /> },
          {
            title: 'Replicas',
            cell: (one) => (
              <>
                <span>{replicasText(one)}</span> <Squares tasks={one.tasks} />
              </>
            ),
          },
          {
            title: 'Image',
            kind: 'wide',
            cell: ({ image, serviceName }) => (
              <>
                <ImageName name={image} />{' '}
                {newer.includes(serviceName) && <span className="tag">Newer image</span>}
              </>
            ),
          },
          (routes.length > 0 || services.some((one) => one.ports.length > 0)) && {
            title: 'URLs',
            kind: 'wide',
            cell: ({ ports, serviceName }) => <Ports urls={urlsOf(serviceName)} ports={ports} />,
          },
          canChange && {
            title: 'Actions',
            kind: 'actions',
            cell: (one) => <ScaleButton service={one} isQuiet />,
          },
        ]}
      />
      <Timeline project={project} />
      {services.length > 1 && <Graph services={services} urlsOf={urlsOf} />}
      <Mounts project={project} />
      {unknown.length > 0 && (
        <details className="muted">
          <summary>Some images could not be compared with their registries</summary>
          {unknown.map(({ service, problem }) => (
            <p key={service}>
              {service}: {problem}
            </p>
          ))}
        </details>
      )}
    </>
  );
}
