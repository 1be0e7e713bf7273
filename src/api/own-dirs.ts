import { flag, listOf, none, number, object, text } from '../base/shape.ts';
import { message, operation } from './operation.ts';

const betweenNodes = {
  method: 'POST',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
} as const;

export const checkLinksOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/own-dirs/check-links',
  isBrief: true,
  summary:
    "Note the links that an admin has made in an application's own directory, and list the `wanted` paths that " +
    'another link leads out of it. `isExposed`: a container or a deployer may have made that link',
  body: message(
    object({
      dir: text,
      /** The directory is about to be guarded, if it isn't yet. */
      isToGuard: flag,
      wanted: listOf(text),
      used: listOf(text),
      permitted: listOf(text),
      /** An admin is adding the permits for the wanted paths. */
      isVouched: flag,
      isDryRun: flag,
    }),
  ),
  response: message(listOf(object({ path: text, isExposed: flag }))),
});

export const measureOwnDirOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/own-dirs/measure',
  summary: "Count the files in an application's own directory, and their size",
  body: message(object({ dir: text })),
  response: message(object({ fileCount: number, sizeBytes: number })),
});

export const removeOwnDirOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/own-dirs/remove',
  summary: "Delete an application's own directory. What a link in it leads to stays",
  body: message(object({ dir: text })),
  response: message(none),
});
