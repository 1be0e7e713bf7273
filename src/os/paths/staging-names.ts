/** How the names of the staging directories of entry-exchange.ts begin. */
export const stagingPrefix = '.flotilla-';

/** Matches the directories with the former files of a disk. They are no part of its data, so no copy includes them. */
export const keptEntriesGlob = `${stagingPrefix}replaced-*`;
