import { wordingOf, type Wordings } from '../../base/error-fact.ts';
import type { Problem } from './problem.ts';

/** By the flag or variable that the daemon's hint names. */
const fields: Readonly<Record<string, string>> = {
  '--advertise-addr': 'put the one that the other nodes can reach into “Address”',
  '--app': 'separate the names under “Applications” with commas',
  '--container': 'name one under “Container”',
  '--dump': 'fill in the command, too',
  '--from': 'fill in “From”',
  '--init':
    'a path is one on the node with the data; to create it, tick “Create the repository” when you back up',
  '--password-file': 'fill in “Password of the backups”',
  '--port': 'fill in “Port in the container”',
  '--repo': 'choose a “Storage”, or fill in “Repository”',
  '--severity': 'leave “Applications” empty, and the other choices as they were',
  '--to': 'put the addresses into “To”',
  '--token-file': 'a private repository needs an “Access token”, or an ssh URL and its deploy key',
  AWS_ACCESS_KEY_ID: 'check “Access key ID” and “Secret access key”',
  RESTIC_CACERT:
    'under “Variables of its storage”, set RESTIC_CACERT to the file with the certificate of the authority',
};

const hints: Wordings = {
  'wrong-input': ({ input }) => fields[input],
  'bad-field': () => 'correct that field',
  'variable-required': () => 'set it under Configuration › Variables',
  'content-unset': () => 'set it under Configuration › Variables, or use a file',
  'dotenv-missing': () =>
    'set `required: false`, or press “Paste a .env file” under Configuration › Variables',
  'permit-missing': ({ permit, advice }) =>
    `${advice}an admin can add \`${permit}\` under Configuration › Permits`,
};

/** The daemon's hints name commands and flags. Where the page has a control for the same, this names the control. */
export function pageHintOf(problem: Problem): string | undefined {
  if (problem.code === 'ENGINE_PULL_DENIED')
    return (
      'check the name; if it is private, log in: “Registry login” under Configuration › Editor, ' +
      'or “Settings” under Deployments › Repository'
    );
  return wordingOf(problem, hints) ?? problem.hint ?? undefined;
}
