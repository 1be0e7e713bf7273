import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { notPermitted } from '../../src/actions/confine/refusal.ts';
import { pageHintOf } from '../../src/ui/data/hints.ts';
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

test('the page names its own control for a hint with a fact, and shows any other hint as it is', () => {
  const refusal = notPermitted('shop', { kind: 'capability', value: 'SYS_NICE' }, 'cap_add');
  expect(pageHintOf(refusal)).toBe(
    'an admin can add `capability=SYS_NICE` under Configuration › Permits',
  );
  const hint = 'to leave the data as it is: flotilla compose -p shop restore --give-up';
  expect(pageHintOf({ message: '', hint })).toBe(hint);
  expect(pageHintOf({ message: '', hint, fact: { kind: 'wrong-input', input: '--give-up' } })).toBe(
    hint,
  );
});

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
