import { Play, RotateCw, Scaling, Square, Trash2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useLocation } from 'wouter';
import { downProject, restartProject, startProject, stopProject } from '../../../api/projects.ts';
import { scaleProject } from '../../../api/services.ts';
import { counted } from '../../../base/units.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useJobs } from '../../data/cluster.ts';
import { useRead } from '../../data/query.ts';
import type { Application, Service } from '../../data/status.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Note } from '../../parts/notes.tsx';
import { Loaded } from '../../parts/page.tsx';

type RunProps = {
  readonly project: string;
  readonly services: readonly Service[];
  readonly only?: string;
};

/** Start, restart and stop: of an application, or `only` of this service. */
export function RunButtons({ project, services, only }: RunProps): ReactNode {
  const input = { project, body: { services: only === undefined ? [] : [only] } };
  const name = only ?? project;
  const jobs = (useJobs().data ?? []).filter((one) => one.projectName === project && only === undefined);
  const isRunning = services.some((one) => one.desired === 'running');
  const isDown = ({ desired, tasks }: Service): boolean =>
    desired === 'stopped' ||
    tasks.some((one) => one.state === 'exited' && (one.isDone !== true || only !== undefined));
  return (
    <>
      {(services.some(isDown) || jobs.some((one) => one.state === 'stopped')) && (
        <button onClick={() => startChange(`Start ${name}`, client.events(startProject, input))}>
          <Play /> Start
        </button>
      )}
      {isRunning && (
        <button onClick={() => startChange(`Restart ${name}`, client.events(restartProject, input))}>
          <RotateCw /> Restart
        </button>
      )}
      {(isRunning || jobs.some((one) => one.state === 'active')) && (
        <DialogButton
          label={
            <>
              <Square /> Stop
            </>
          }
          title={`Stop ${name}?`}
          verb="Stop"
          onConfirm={() => startChange(`Stop ${name}`, client.events(stopProject, input))}
        >
          <p>It is unavailable until it is started again. Its containers and data are kept.</p>
        </DialogButton>
      )}
    </>
  );
}

export function ScaleButton({
  service,
  isQuiet = false,
}: {
  readonly service: Service;
  readonly isQuiet?: boolean;
}): ReactNode {
  const { projectName: project, serviceName } = service;
  if (service.mode !== 'replicated') return false;
  const scale = (form: FormData): void => {
    const body = { replicas: { [serviceName]: Number(fieldOf(form, 'replicas')) } };
    startChange(`Scale ${serviceName}`, client.events(scaleProject, { project, body }));
  };
  return (
    <DialogButton
      className={isQuiet ? 'quiet' : ''}
      label={
        <>
          <Scaling /> <span>Scale</span>
        </>
      }
      name={`Scale ${serviceName}`}
      title={`Scale ${serviceName}`}
      verb="Scale"
      onConfirm={scale}
    >
      <ReplicasField service={service} />
    </DialogButton>
  );
}

/** Asks before a second container begins to write to the files of the first. */
function ReplicasField({ service }: { readonly service: Service }): ReactNode {
  const { serviceName, replicas, commonWrites = [] } = service;
  const [wanted, setWanted] = useState(replicas);
  return (
    <>
      <label>
        Replicas
        <input
          name="replicas"
          type="number"
          min={0}
          defaultValue={replicas}
          required
          onChange={(event) => setWanted(Number(event.target.value))}
        />
        <small>
          Containers above this number are removed, with their logs and the files outside of volumes.
        </small>
      </label>
      {replicas <= 1 && wanted > 1 && commonWrites.length > 0 && (
        <>
          <Note tone="warn">
            All containers will write to <strong>{listed(commonWrites)}</strong>. This can destroy the
            files of a database.
          </Note>
          <label className="choice">
            <input type="checkbox" required />
            Several containers of {serviceName} can share these files
          </label>
        </>
      )}
    </>
  );
}

export function RemoveApplication({
  application,
  hasRepository,
}: {
  readonly application: Application;
  readonly hasRepository: boolean;
}): ReactNode {
  const { name: project, services } = application;
  const [, navigate] = useLocation();
  const remove = (form: FormData): void => {
    const body = { volumes: form.has('volumes'), removeOrphans: true };
    startChange(`Remove ${project}`, client.events(downProject, { project, body }));
    navigate('/applications');
  };
  return (
    <DialogButton
      label={
        <>
          <Trash2 /> Remove
        </>
      }
      title={`Remove ${project}?`}
      verb="Remove"
      isDestructive
      onConfirm={remove}
    >
      <p>
        This deletes {counted(services.flatMap((one) => one.tasks).length, 'container')}, the logs, the
        networks and the history of {project}, with any compose file that was only edited here. Files on
        disk stay.
      </p>
      {hasRepository && (
        <Note tone="info">
          The next push deploys {project} again, unless you press “Disconnect” under Deployments ›
          Repository.
        </Note>
      )}
      <VolumeChoice project={project} />
    </DialogButton>
  );
}

/** The volumes are those that a dry run of the same removal deletes. */
function VolumeChoice({ project }: { readonly project: string }): ReactNode {
  const [isChosen, setChosen] = useState(false);
  const read = async (signal: AbortSignal): Promise<string[]> => {
    const body = { volumes: true, removeOrphans: true, dryRun: true };
    const names = new Set<string>();
    for await (const event of client.events(downProject, { project, body }, signal))
      if (event.kind === 'progress' && event.id.startsWith('Volume '))
        names.add(event.id.slice('Volume '.length));
    return [...names];
  };
  return (
    <Loaded result={useRead(`volumes of ${project}`, read, { kinds: ['volume'] })}>
      {(names) => (
        <>
          <label className="choice">
            <input
              type="checkbox"
              name="volumes"
              onChange={(event) => setChosen(event.target.checked)}
            />
            Also delete its volumes: {listed([...names, 'any anonymous ones'])}
          </label>
          {isChosen && (
            <Note tone="warn">
              All data in <strong>{listed([...names, 'its anonymous volumes'])}</strong> is deleted. It
              can't be undone.
            </Note>
          )}
        </>
      )}
    </Loaded>
  );
}

function listed(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}
