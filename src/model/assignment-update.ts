import type { AssignmentHead, OwnObjects } from './assignment.ts';
import type { SectionUpdate } from './directory/sections.ts';

/**
 * The first update of a session has all of the node's own objects, and names all sections of the directory that the
 * node reads. Later ones only have changes. `gone` only names own objects.
 */
export type AssignmentUpdate = AssignmentHead &
  OwnObjects & {
    /** Counts from 0. A node that has missed one asks for everything. */
    readonly sequence: number;
    /**
     * Only in the first update: the store has been through the state that the node followed. So a task that was
     * assigned then, and is missing now, was removed meanwhile. Missing up to version 0.4.
     */
    readonly isContinuation?: boolean;
    readonly sections: readonly SectionUpdate[];
    /** The names of the sections that the node no longer reads. */
    readonly left: readonly string[];
  };
