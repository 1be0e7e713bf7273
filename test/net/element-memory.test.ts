import { expect, test } from 'vitest';
import { parseCidr } from '../../src/base/cidr.ts';
import { encodeElement } from '../../src/net/element-rules.ts';

test('an element only holds on to its own bytes', () => {
  const { key, keyEnd, data } = encodeElement({
    set: 'any',
    key: [{ kind: 'subnet', subnet: parseCidr('10.0.0.0/24') }],
    data: [{ kind: 'port', port: 80 }],
  });
  expect([key, keyEnd, data].map((one) => Buffer.from(one.buffer).toString('hex'))).toEqual([
    '0a000000',
    '0a0000ff',
    '00500000',
  ]);
});
