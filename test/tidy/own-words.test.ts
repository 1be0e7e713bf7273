import { expect, test } from 'vitest';
import { sourceFiles } from './rooms.ts';

// A rule that looks for words in one of our own messages breaks unnoticed when somebody rewords that message.
// Use the code of the error, or give it a fact (src/base/error-fact.ts).

const sentence = String.raw`(?:message|hint|fix|verdict\.reason|messageOf\(\w+\))`;
const search = new RegExp(
  String.raw`\b${sentence}\s*\??\.(?:startsWith|endsWith|includes|replace|replaceAll|match|matchAll)\((?!'\\n')|` +
    String.raw`\.(?:test|exec)\([\w.?]*\b${sentence}\)`,
);

/** These files read the messages of libraries, of other programs, or of released versions, which don't change. */
const ofOthers = [
  'actions/notifications/mail.ts',
  'cli/commands/stack.ts',
  'cli/compose/program.ts',
  'cli/define-command.ts',
  'cli/program.ts',
  'deploy/older-leader.ts',
  'manager/etcd/connection.ts',
  'manager/etcd/errors.ts',
  'os/pack-folder.ts',
  'os/programs/restic-process.ts',
  'os/programs/restic.ts',
  'spec/source/read-yaml.ts',
  'spec/source/yaml-errors.ts',
];

const ofOurs = [
  // It replaces a name that it has generated, whatever the words around it are.
  'deploy/one-off.ts',
  'model/released-texts.ts',
];

test('no new code searches the text of a message, a hint or a fix', () => {
  const found = sourceFiles().flatMap(({ path, text }) => (search.test(text) ? path : []));
  expect(found.sort()).toEqual([...ofOthers, ...ofOurs].sort());
});
