import { select } from '../../../graph/selection.ts';
import { type DataUse, type HarmFacts, noFacts } from '../../../model/data/harm-facts.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { RevisionObject, ServiceObject } from '../../../model/objects.ts';
import type { Project, Service } from '../../../model/project.ts';
import { deployedServices, revisionsOfProject, type View } from '../../state/view.ts';
import { placesWritten, placesWrittenInFile } from '../locations/written-places.ts';
import { hasFailed } from '../revisions.ts';
import { type Intent, intentOf } from './intent.ts';

/** What runs, and what would run. */
export type ComparedChange = {
  readonly view: View;
  readonly deployment: PreparedDeployment;
  readonly intent: Intent;
  readonly facts: HarmFacts;
  /** `facts.uses` by their source. */
  readonly uses: ReadonlyMap<string, DataUse>;
  readonly present: readonly ServiceObject[];
  /** The services that it deploys. */
  readonly next: ReadonlyMap<string, Service>;
  /** The revisions that have not failed, newest first. */
  readonly history: readonly RevisionObject[];
  /**
   * Whether it brings back the former code of a part, such as `services.db`. A rollback does that for all parts. A
   * later change of settings does it for the parts that the rollback has spared, because it loads the same files.
   */
  readonly isRollbackOf: (path: string) => boolean;
  /** The parts that the running revision has spared. They stay, whatever the nodes answer now. */
  readonly spared: readonly string[];
};

/** Something that a change would take away. */
export type Harm = {
  readonly code:
    | 'CLUSTER_DATA_HIDDEN'
    | 'CLUSTER_DATABASE_VERSION'
    | 'CLUSTER_LOCKED_OUT'
    | 'CLUSTER_ROLLBACK_RISK';
  /** The part of the compose file that causes it. */
  readonly path: string;
  readonly message: string;
  /** How to go on if the change is stopped, or if the part is spared. */
  readonly hint: string;
  /** It only gets a warning, because the user may well mean it, or because a fact is missing. */
  readonly isAllowed?: boolean;
  /** Absent if only stopping avoids the harm. */
  readonly spare?: Sparing | undefined;
};

/** How a rollback avoids a harm. */
export type Sparing = {
  /** What stays, in the user's words. */
  readonly part: string;
  /** Returns the deployment without the harm. */
  readonly apply: (deployment: PreparedDeployment) => PreparedDeployment;
};

/**
 * Collects what a deployment is compared with. null: there is nothing to compare, for example because a restore is
 * meant to replace data, or because a failed deployment has to return.
 */
export function changeOf(view: View, deployment: PreparedDeployment): ComparedChange | null {
  const { project, options, harmFacts = noFacts.harmFacts } = deployment;
  const intent = intentOf(deployment);
  if (intent === 'run' || intent === 'restore' || intent === 'return' || options.noRecreate) return null;
  const present = deployedServices(view, project.name);
  if (present.length === 0) return null;
  const selected = new Set(
    select(project, { services: options.services, withDependencies: !options.noDeps }).all,
  );
  const history = revisionsOfProject(view, project.name).filter((one) => !hasFailed(one));
  const isRollback = intent === 'code rollback' || intent === 'whole rollback';
  const loadsRevision = intent === 'settings' || intent === 'code rollback';
  const spared = loadsRevision ? stillSpared(view, { project, present, history }) : [];
  return {
    view,
    deployment,
    intent,
    facts: harmFacts,
    uses: new Map(harmFacts.uses),
    present,
    next: new Map(Object.entries(project.services).filter(([name]) => selected.has(name))),
    history,
    spared,
    isRollbackOf: (path) => isRollback || spared.includes(path),
  };
}

/** Lists the spared parts of the running revision, without the services that the new settings give another place. */
function stillSpared(
  view: View,
  {
    project,
    present,
    history,
  }: Pick<ComparedChange, 'present' | 'history'> & { readonly project: Project },
): string[] {
  const { spared = [], declinedPlaces = [] } = history[0]?.deployment ?? {};
  const isMoved = (service: ServiceObject): boolean => {
    const written = placesWritten(view, service).map((one) => one.source);
    const next = placesWrittenInFile(view, project, service.name).map((one) => one.source);
    return (
      next.some((source) => !declinedPlaces.includes(source) && !written.includes(source)) &&
      declinedPlaces.every((source) => !next.includes(source) || written.includes(source))
    );
  };
  return spared.filter(
    (path) => !present.some((one) => path === `services.${one.name}` && isMoved(one)),
  );
}
