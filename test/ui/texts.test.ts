import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { inPageWords } from '../../src/ui/data/hints.ts';
import { pastedVariables } from '../../src/ui/data/pasted-variables.ts';
import { styledText } from '../../src/ui/data/styled-text.ts';
import { withRoute } from '../../src/ui/pages/editor/add-route.ts';

test.for([
  ['a \u001b[1;31mb\u001b[22mc\u001b[m d', 'a bc d', ['2 ansi-red ansi-bold', '3 ansi-red', '4 ']],
  ['10%\r\u001b[32m50%\r100%\r', '100%', ['0 ansi-green']],
  ['\u001b[38;5;196ma\u001b[38;2;0;200;220mb\u001b[39mc', 'abc', ['0 ansi-red', '1 ansi-cyan', '2 ']],
  ['\u001b[48;5;31;1ma\u001b[2K', 'a', ['0 ansi-bold']],
])('the line %j is shown as %j', ([line, text, styles]) => {
  const shown = styledText(line);
  expect([shown.text, shown.styles.map((one) => `${one.from} ${one.classes}`)]).toEqual([text, styles]);
});

test.for([
  ['or run `flotilla compose -p shop rollback 12`', 'or roll back to revision 12 in the tab History'],
  ['run `flotilla backup run nightly` again', 'press “Run” on the page Backups again'],
  [
    'to deploy again: flotilla git sync shop',
    'to deploy again: press “Deploy again” in the tab Repository',
  ],
  [
    'correct what `flotilla git logs shop` shows; if that needs no push, run `flotilla git sync shop`',
    'correct what the output of the run shows; if that needs no push, press “Deploy again” in the tab Repository',
  ],
  [
    'to see the output: flotilla compose -p shop logs --previous',
    'to see the output: choose “Replaced containers” in the tab Logs',
  ],
  [
    'on n1, `flotilla system df` shows what uses the space, and `flotilla image prune` frees some',
    'press “Free up space” on the page Images, or remove unused volumes',
  ],
  [
    "ask an admin to run: flotilla permit add shop 'label=a.*'",
    'an admin can add `label=a.*` in the tab Permits',
  ],
  [
    'ask an admin to run: flotilla permit add shop_git-preview port=80',
    'an admin can add `port=80` for the previews in the tab Permits',
  ],
  [
    '(to run it: flotilla compose -p shop start migrate)',
    '(to run it: press “Start” on the page of migrate)',
  ],
  [
    'flotilla git update shop --file a.yaml --file b.yaml',
    'set “Compose files” to “a.yaml, b.yaml” under “Settings”',
  ],
  [
    'if lost: flotilla service scale a_db=0 && flotilla node demote n && flotilla node rm --force n && ' +
      'flotilla compose -p a restore',
    'if lost: scale a_db to 0, then remove n on the page Cluster, then restore a in its tab Backups',
  ],
  [
    'flotilla store status && flotilla volume promote a',
    'flotilla store status && flotilla volume promote a',
  ],
  ['add --to ADDRESS', 'fill in “To”'],
  ['flotilla store status', 'flotilla store status'],
])('the hint %j reads %j', ([hint, shown]) => expect(inPageWords(hint)).toBe(shown));

test.for([
  'to leave the data as it is: flotilla compose -p shop restore --give-up',
  'to get the data back, run `flotilla compose -p shop restore --snapshot 47e02a4c`',
  'flotilla service rollback shop_web',
  'flotilla git update shop --test-egress',
])('the hint %j stays, because no control does the same', (hint) =>
  expect(inPageWords(hint)).toBe(hint),
);

test('pasted variables are read like a .env file', () => {
  const text = `\ufeff# Ours\r\nexport A="it's"\r\nB=\${A}! # why\nC='pa$word'\nD=\${E:-none}`;
  expect(pastedVariables('Variables', text)).toEqual({ A: "it's", B: "it's!", C: 'pa$word', D: 'none' });
});

test.for([
  ['A=1\nB=pa$word', 'line 2 uses a variable that is not set'],
  ['A=1\nHOME\nB=2', 'line 2 has no value'],
  ['A=1\nB', 'has no value'],
  ['A="open', 'line 1: '],
])('the pasted text %j is refused', ([text, message]) =>
  expect(() => pastedVariables('Variables', text)).toThrow(message),
);

const route = { service: 'web', host: '*.shop.test', port: 80 };
const added = { host: '*.shop.test', port: 80 };
const old = { host: 'old.test', port: 1 };

test.for([
  'services:\n  db:\n    image: a\n  web: # ours\n    # why\n    image: a\n',
  '# top\n---\nservices:\r\n    "web":\r\n        image: a\r\n',
  'services: {web: {image: a}}',
  '{"services": {"web": {}}}',
  'x-a: &a {image: a}\nservices:\n  web: &web\n    <<: *a\n',
  'services:\n  web:\n    x-ingress:\n      - host: old.test\n        port: 1\n    image: a\n',
  'services:\n  web:\n    x-ingress:\n    - {host: old.test, port: 1} # old\n',
  'services:\n  web:\n    x-ingress: [{host: old.test, port: 1}] # old\n',
  'services:\n  web:\n    x-ingress: []\n',
])('a route is added to %j, and nothing else changes', (text) => {
  const [changed] = withRoute([text], route);
  const expected = parse(text);
  expected.services.web['x-ingress'] = text.includes('old.test') ? [added, old] : [added];
  expect(parse(changed)).toEqual(expected);
  expect(changed.match(/#.*/g)).toEqual(text.match(/#.*/g));
});

test('a route goes into the file that has the routes, and never through an alias', () => {
  const [base, override] = ['services: {web: {image: a}}', 'services: {web: {x-ingress: []}}'];
  expect(withRoute([base, override], route).map((one) => one.includes('shop'))).toEqual([false, true]);
  expect(withRoute(['x-a: &a {image: a}\nservices: {web: *a}'], route)).toBeNull();
  expect(withRoute(['x-a: &a []\nservices: {web: {x-ingress: *a}}'], route)).toBeNull();
  expect(withRoute(['include: [other.yaml]'], route)).toBeNull();
});
