import { expect, test } from 'vitest';
import { statusText } from '../../src/cli/print/status-text.ts';

test('`status` leaves out the URLs below another URL of the application', () => {
  const urls = [
    'https://a.test',
    'https://a.test/admin',
    'https://a.test.example',
    'https://b.test/api',
  ];
  const applications = [{ name: 'shop', running: 1, desired: 1, urls }];
  expect(statusText({ applications, problems: [], nodes: [] }, 0)).toContain(
    ' https://a.test, https://a.test.example, https://b.test/api\n',
  );
});

test.for([
  [{ ready: 2 }, 'ok'],
  [{}, 'ok'],
  [{ ready: 0 }, 'starting'],
  [{ ready: 2, isUnknown: true }, 'unknown'],
])('an application whose containers run, with %j, is %s', ([fields, state]) => {
  const applications = [{ name: 'shop', running: 2, desired: 2, urls: [], ...fields }];
  const [, row] = statusText({ applications, problems: [], nodes: [] }, 0).split('\n');
  expect(row.split(/ +/)[1]).toBe(state);
});

test('a node that has not answered is named', () => {
  const nodes = [{ hostname: 'n2', usage: null }];
  expect(statusText({ applications: [], problems: [], nodes }, 0)).toContain(
    'Unknown: the disk and memory of n2',
  );
});

test('a problem and its effect count as one, with one fix', () => {
  const common = {
    projectName: 'shop',
    severity: 'critical',
    sinceMs: 0,
    cause: 'it fails',
    fix: 'mend it',
  };
  const problems = [
    { ...common, id: 'db', subject: { type: 'service', name: 'shop_db' } },
    { ...common, id: 'route', subject: { type: 'route', name: 'shop.test' }, causedBy: 'db' },
  ];
  const applications = [{ name: 'shop', running: 1, desired: 2, urls: [] }];
  const text = statusText({ applications, problems, nodes: [] }, 0);
  expect(text).toMatch(/shop +1 problem [^]*follows from the problem of service shop_db\n$/);
  expect(text.match(/fix: /g)).toHaveLength(1);
});

test('an application without data gets no lines about backups', () => {
  const textOf = (hasData: boolean): string => {
    const protection = { hasData, unsaved: [], provedMs: null, risks: [] };
    return statusText({ applications: [], problems: [], nodes: [], protection }, 0);
  };
  expect(textOf(true)).toContain('Last proved restore: never');
  expect(textOf(false)).not.toMatch(/backup|restore|Nodes/);
});

test('server errors that are too few for a problem are counted', () => {
  const applications = [{ name: 'shop', running: 1, desired: 1, urls: [] }];
  expect(statusText({ applications, problems: [], nodes: [], serverErrors: 2 }, 0)).toMatch(
    /2 requests got a server error.*flotilla logs -p shop/s,
  );
});
