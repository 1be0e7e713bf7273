import { object, oneOf, optional, text, textLike } from '../base/shape.ts';
import { databaseKinds } from '../model/revisions/override.ts';
import { events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';
import { repository, storage } from './volume-data.ts';

export const upgradeDatabase = operation({
  method: 'POST',
  path: '/v1/projects/{project}/database/upgrade',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Move an added database to the newest image of its tag, or to the version `to`. PostgreSQL loads a dump if it ' +
    "can't keep its files; that is undone if the client disconnects. MariaDB and Redis are backed up first",
  parameters: { project: text },
  body: message(
    object({
      database: optional(oneOf(...databaseKinds)),
      to: optional(textLike('a version, such as 18', /^\d[\w.-]{0,100}$/)),
      repository: optional(repository),
      storage,
    }),
  ),
  response: events(changeEvent),
});

export const resetDatabase = operation({
  method: 'POST',
  path: '/v1/projects/{project}/database/reset',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Set the files of an added database aside that has never been healthy, and create it again',
  parameters: { project: text },
  response: events(changeEvent),
});
