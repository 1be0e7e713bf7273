import { useEffect, useRef, useState } from 'react';
import type { RegistryLogin } from '../../../api/image-transfers.ts';
import { listRevisions } from '../../../api/projects.ts';
import { deploySource, type SourceEvent, type SourceRequest } from '../../../api/sources.ts';
import type { Plan } from '../../../model/plan.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { type Change, dismissFailedChanges, followChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { type Problem, problemOf } from '../../data/problem.ts';
import type { Finding } from './code.tsx';
import type { Draft } from './draft.ts';

export type Step =
  | { readonly kind: 'editing' | 'planning' }
  | { readonly kind: 'planned'; readonly plan: Plan }
  | { readonly kind: 'refused'; readonly problem: Problem }
  | { readonly kind: 'deploying'; readonly change: Change };

export type Deployment = {
  readonly step: Step;
  /** null while the text is being checked for the first time. */
  readonly findings: readonly Finding[] | null;
  readonly plan: (draft: Draft) => Promise<void>;
  /** `goOnWith` gets what has changed in the draft. The deployment is shown as finished only afterwards. */
  readonly deploy: (options: {
    readonly isSaved: boolean;
    readonly goOnWith: (changed: Partial<Draft>) => Promise<void>;
  }) => Promise<void>;
};

const pauseMs = 350;

/**
 * Checks a draft whenever typing pauses, plans it, and deploys it. An edit ends a plan: only what was shown is
 * deployed.
 */
export function useDeployment(
  project: string,
  draft: Draft,
  logins: readonly RegistryLogin[],
): Deployment {
  const [step, setStep] = useState<Step>({ kind: 'editing' });
  const [findings, setFindings] = useState<readonly Finding[] | null>(null);
  const untilEdit = useRef(new AbortController());
  const texts = draft.files.map(({ path, text }) => ({ path, text }));
  const otherFiles = (draft.otherFiles ?? [])
    .filter((one) => one.isChanged === true)
    .map(({ path, text }) => ({ path, text }));
  const send = (body: SourceRequest, signal?: AbortSignal): AsyncIterable<SourceEvent> =>
    client.events(
      deploySource,
      {
        project,
        body: {
          ...body,
          ...(otherFiles.length > 0 && { otherFiles }),
          ...(logins.length > 0 && { logins }),
        },
      },
      signal,
    );
  const run = async (body: SourceRequest): Promise<void> => {
    const { signal } = untilEdit.current;
    let found: readonly Finding[] = [];
    try {
      for await (const event of send(body, signal))
        if (event.kind === 'diagnostics') found = event.diagnostics;
        else if (event.kind === 'plan') setStep({ kind: 'planned', plan: event.plan });
    } catch (error) {
      if (signal.aborted) return;
      // The findings say it better.
      const isListed = found.some((one) => one.severity === 'error');
      setStep(isListed ? { kind: 'editing' } : { kind: 'refused', problem: problemOf(error) });
    }
    setFindings(found);
  };
  // Their corner of the page is where the editor has its buttons.
  useEffect(dismissFailedChanges, []);
  const check = useRef(0);
  useEffect(() => {
    const controller = (untilEdit.current = new AbortController());
    setStep((last) =>
      last.kind === 'deploying' && last.change.state !== 'done' ? last : { kind: 'editing' },
    );
    check.current = window.setTimeout(() => void run({ files: texts, mode: 'check' }), pauseMs);
    return () => {
      clearTimeout(check.current);
      controller.abort();
    };
  }, [JSON.stringify([texts, otherFiles, logins])]);
  const deploy: Deployment['deploy'] = async ({ isSaved, goOnWith }) => {
    const files = draft.files.map(({ path, text, diskText }) => ({
      path,
      text,
      ...(isSaved && diskText !== null ? { replaces: diskText } : {}),
    }));
    let isAccepted = false;
    async function* changeEvents(): AsyncGenerator<ChangeEvent> {
      for await (const event of send({ files, mode: 'deploy', baseRevision: draft.revision })) {
        if (event.kind === 'diagnostics' && !isAccepted) setFindings(event.diagnostics);
        if (event.kind !== 'change') continue;
        isAccepted = true;
        yield event.event;
      }
    }
    const show = (change: Change): void => {
      if (change.state === 'running') setStep({ kind: 'deploying', change });
    };
    const change = await followChange(`Deploy ${project}`, changeEvents(), show);
    const { state, problem } = change;
    if (problem !== null && (!isAccepted || problem.code === 'CLUSTER_REVISION_CHANGED')) {
      await goOnWith({});
      return setStep({ kind: 'refused', problem });
    }
    // One new revision is this deployment's own. More are someone else's, and the next plan says so.
    const newest = await newestRevision(project).catch(() => draft.revision);
    await goOnWith({ revision: Math.min(newest, draft.revision + 1), isEdited: state !== 'done' });
    setStep({ kind: 'deploying', change });
  };
  const plan: Deployment['plan'] = ({ revision }) => {
    clearTimeout(check.current);
    dismissFailedChanges();
    setStep({ kind: 'planning' });
    return run({ files: texts, mode: 'plan', baseRevision: revision });
  };
  return { step, findings, plan, deploy };
}

export async function newestRevision(project: string): Promise<number> {
  return (await client.call(listRevisions, { project }))[0]?.number ?? 0;
}
