import type { ImportStepResult } from '../../api/docker-import.ts';
import { AppError } from '../../base/app-error.ts';
import {
  type DockerVolume,
  finishedImports,
  hasMoved,
  importFailure,
  importRecords,
  namesOf,
} from '../../model/backups/docker-import.ts';
import { partText } from '../../model/backups/manifest.ts';
import { ask, type Importing, partOf, stepOn } from './steps.ts';

// Neither an import nor its undo replaces newer data by older, unless the user says so.

export type Measured = ImportStepResult & { readonly project: string; readonly volume: DockerVolume };

/**
 * Times alone are not enough, because an outdated database also writes as soon as somebody starts it.
 * `createdMs`: that of Docker's oldest container. Errors: DAEMON_IMPORT_NEWER_DATA.
 */
export function requireNothingNewerHere(
  { context: { queries }, record }: Importing,
  measured: readonly Measured[],
  createdMs: number,
): void {
  const refusal = (message: string): AppError =>
    newerData(message, {
      keep: "to keep Flotilla's data, stop the containers in Docker, and whatever starts them",
      command: `flotilla import-docker --replace-newer ${namesOf(record)}`,
    });
  for (const { name, project, running } of record.applications) {
    const written = measured.filter((one) => one.project === project && one.ownWrittenMs !== undefined);
    const services = queries.services(project);
    const finished = queries.record(finishedImports, project);
    if (finished !== null && written.length + services.length > 0)
      throw refusal(
        `${name} was imported on ${timeText(finished.updatedMs)}, so Docker's data is outdated`,
      );
    if (written.length > 0 && hasMoved({ name, createdMs }, { finished: [], unfinished: [], services }))
      throw refusal(
        `Flotilla had ${name} before Docker's containers were created, so Docker's data may be outdated`,
      );
    for (const { volume, writtenMs = 0, ownWrittenMs = 0 } of written)
      if (ownWrittenMs > writtenMs)
        throw refusal(
          `${partText(partOf(volume))} is newer in Flotilla than in Docker: ` +
            `it was written on ${timeText(ownWrittenMs)}`,
        );
    if (running.length === 0 && queries.tasks(project).some((one) => one.status.state === 'running'))
      throw importFailure(
        `${project} runs in Flotilla and is stopped in Docker, so Docker's data may be outdated`,
        `to replace Flotilla's data anyway, first run: flotilla compose -p ${project} stop`,
      );
  }
}

/** Errors: DAEMON_IMPORT_NEWER_DATA if Docker has written to one of the volumes since the import. */
export async function requireNothingNewerInDocker(
  importing: Importing,
  volumes: readonly DockerVolume[],
): Promise<void> {
  const { context, record } = importing;
  const movedMs = context.queries.record(importRecords, record.id)?.updatedMs ?? Infinity;
  for (const volume of volumes) {
    const { writtenMs = 0 } = await ask(importing, { kind: 'measure', ...stepOn(importing, volume) });
    if (writtenMs > movedMs)
      throw newerData(
        `${partText(partOf(volume))} was written in Docker after the import, on ${timeText(writtenMs)}, ` +
          "and Flotilla's copy lacks that data",
        {
          keep: `save what you need from it (docker volume inspect ${volume.name} shows its directory)`,
          command: `flotilla import-docker --undo --replace-newer ${namesOf(record)}`,
        },
      );
  }
}

function newerData(
  message: string,
  { keep, command }: Readonly<Record<'keep' | 'command', string>>,
): AppError {
  return new AppError({
    code: 'DAEMON_IMPORT_NEWER_DATA',
    message,
    hint: `nothing was changed; ${keep}; to set that data aside and go on: ${command}`,
  });
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}
