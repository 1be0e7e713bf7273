import { expect, test } from 'vitest';
import { adviceForUrl, s3Address } from '../../src/model/data/restic-variables.ts';

test.for([
  ['s3.test', 'b', 's3:https://s3.test/b'],
  [' http://10.0.0.1:9000/ ', '/b/shop/', 's3:http://10.0.0.1:9000/b/shop'],
  ['https://s3.test/b', 'b/shop', 's3:https://s3.test/b/shop'],
  ['https://s3.test/storage', 'b', 's3:https://s3.test/storage/b'],
  ['s3:https://s3.test', 's3://b', 's3:https://s3.test/b'],
  ['s3:9000', 'b', 's3:https://s3:9000/b'],
])('the endpoint %s with the bucket %s is %s', ([endpoint, bucket, expected]) => {
  expect(s3Address(endpoint, bucket)).toBe(expected);
});

test('a plain URL gets the advice to write s3:, without its login', () => {
  expect(adviceForUrl('http://me:sesame@host/bucket')?.hint).toContain(
    'write s3:http://***@host/bucket',
  );
  expect(adviceForUrl('s3://http://host/bucket')?.hint).toBe('write s3:http://host/bucket');
  expect(['s3:http://host/b', 'rest:https://host', '/b'].map(adviceForUrl)).toEqual([null, null, null]);
});
