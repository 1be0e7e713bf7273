import { expect, test } from 'vitest';
import { withoutBucketInHost } from '../../src/base/bucket-host.ts';
import { adviceForUrl, s3Address } from '../../src/model/data/restic-variables.ts';

test.for([
  ['s3.test', 'b', 's3:https://s3.test/b'],
  [' http://10.0.0.1:9000/ ', '/b/shop/', 's3:http://10.0.0.1:9000/b/shop'],
  ['https://s3.test/b', 'b/shop', 's3:https://s3.test/b/shop'],
  ['https://s3.test/storage', 'b', 's3:https://s3.test/storage/b'],
  ['s3:https://s3.test', 's3://b', 's3:https://s3.test/b'],
  ['https://backups.s3.fr-par.scw.cloud', 'backups', 's3:https://s3.fr-par.scw.cloud/backups'],
  ['my.files.s3.amazonaws.com/', 'my.files/shop', 's3:https://s3.amazonaws.com/my.files/shop'],
  ['https://b.fra1.digitaloceanspaces.com', 'b', 's3:https://fra1.digitaloceanspaces.com/b'],
  ['https://b.fsn1.your-objectstorage.com/b', 'b', 's3:https://fsn1.your-objectstorage.com/b'],
  ['backups.example.co.uk', 'backups', 's3:https://backups.example.co.uk/backups'],
  ['eu.s3.example.com', 'backups', 's3:https://eu.s3.example.com/backups'],
  ['s3:9000', 'b', 's3:https://s3:9000/b'],
])('the endpoint %s with the bucket %s is %s', ([endpoint, bucket, expected]) => {
  expect(s3Address(endpoint, bucket)).toBe(expected);
});

test.for([
  ['s3:b.s3.fr-par.scw.cloud/restic', 's3:s3.fr-par.scw.cloud/b/restic'],
  ['s3:https://b.s3.example.com/b', 's3:https://s3.example.com/b'],
  ['s3:https://s3.eu-central-1.amazonaws.com/b', null],
  ['rest:https://b.s3.example.com/b', null],
])('%s without a bucket in its host is %s', ([address, expected]) => {
  expect(withoutBucketInHost(address)).toBe(expected);
});

test('a plain URL gets the advice to write s3:, without its login', () => {
  expect(adviceForUrl('http://me:sesame@host/bucket')?.hint).toContain(
    'write s3:http://***@host/bucket',
  );
  expect(adviceForUrl('s3://http://host/bucket')?.hint).toBe('write s3:http://host/bucket');
  expect(['s3:http://host/b', 'rest:https://host', '/b'].map(adviceForUrl)).toEqual([null, null, null]);
});
