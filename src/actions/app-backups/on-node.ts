import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import { repositoryIdOf } from '../../os/programs/restic.ts';
import { treeSizes } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { readOwners } from '../data-steps/former-owners.ts';
import { writeProject } from '../data-steps/project-steps.ts';
import { repositoryOn } from '../data-steps/repository.ts';
import type { Serve } from '../node.ts';
import { backupFailure, containerFor, runCheck, runQuery } from '../data-steps/container-command.ts';
import { servingStep, warningsTo } from '../data-steps/steps.ts';
import { survey } from './survey.ts';
import { readBack } from './read-back.ts';
import {
  fetchDump,
  fetchEmpty,
  fetchKeptPath,
  fetchPart,
  finishPart,
  inspectPart,
  loadPart,
  measureKeptPath,
  swapPart,
} from '../data-steps/restore-steps.ts';
import { saveDump, saveFiles } from '../data-steps/save-steps.ts';

export function serveStep(context: Context, step: BackupStep): Serve {
  return servingStep((pipe, signal) => perform(context, step, { pipe, signal }));
}

async function perform(
  context: Context,
  step: BackupStep,
  { pipe, signal }: { readonly pipe: Pipe; readonly signal: AbortSignal },
): Promise<BackupStepResult> {
  const call = { signal, warn: warningsTo(pipe) };
  switch (step.kind) {
    case 'open':
      return { repositoryId: await repositoryIdOf(repositoryOn(context, step.repository, call)) };
    case 'save':
      return saveFiles(context, step, repositoryOn(context, step.repository, call));
    case 'dump':
      return saveDump(context, step, repositoryOn(context, step.repository, call));
    case 'fetch':
      return fetchPart(context, step, repositoryOn(context, step.repository, call));
    case 'check':
      return { readBack: await readBack(repositoryOn(context, step.repository, call), step) };
    case 'run': {
      const container = context.engine.containers.get(step.containerId);
      if (container === null) throw backupFailure('the container for the check is gone');
      await runCheck({ ...call, engine: context.engine, container, command: step.command });
      return {};
    }
    case 'inspect':
      return inspectPart(context, step, call);
    case 'fetch-empty':
      return fetchEmpty(context, step, call);
    case 'fetch-dump':
      return fetchDump(context, step, call);
    case 'read': {
      const { engine } = context;
      return {
        output: await runQuery({ ...call, ...step, engine, container: containerFor(engine, step) }),
      };
    }
    case 'fetch-kept':
      return fetchKeptPath(context, step);
    case 'measure-kept':
      return measureKeptPath(context, step);
    case 'write-project':
      return writeProject(context, step, call.warn);
    case 'read-owners':
      return { owners: await readOwners(step.paths) };
    case 'await':
      return { present: context.engine.knownPaths.noteLost(step.project, step.paths) };
    case 'survey':
      return survey(context.engine, step);
    case 'swap':
      return swapPart(context, step);
    case 'load':
      return loadPart(context, step, call);
    case 'finish':
      return finishPart(context, step);
    default: {
      const plain = (await context.engine.volumes.list()).filter(
        (one) => Object.keys(one.options).length === 0,
      );
      const sizes = await treeSizes(plain.map((one) => one.mountpoint));
      return {
        sizes: Object.fromEntries(plain.map((one) => [one.name, sizes.get(one.mountpoint) ?? 0])),
      };
    }
  }
}
