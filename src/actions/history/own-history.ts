import type { NodeHistory } from '../../api/history.ts';
import type { UsageSample } from '../../api/usage-samples.ts';
import type { AssignedTask } from '../../model/assignment.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { Entry, Question } from './tables.ts';

/** The history of this node. Only `read` can fail. */
export type OwnHistory = {
  readonly read: (question: Question) => Promise<NodeHistory>;
  /** The last hour, oldest first, up to the present. */
  readonly samples: (containerId: string) => Promise<UsageSample[]>;
  readonly add: (entries: readonly Entry[]) => Promise<void>;
  readonly close: () => Promise<void>;
};

/** The runs of a job count as that job. null: the container belongs to no application. */
export function ownerOf({
  service,
}: AssignedTask): { readonly project: string; readonly name: string } | null {
  return isStandalone(service.projectName)
    ? null
    : { project: service.projectName, name: service.run?.of ?? service.name };
}
