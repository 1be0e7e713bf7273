import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { databaseFiles } from '../../src/init/databases.ts';
import { databaseKinds } from '../../src/model/revisions/override.ts';
import { withAdditions } from '../../src/spec/print/add-to-file.ts';
import { databasesIn, withoutDatabase } from '../../src/spec/print/edit-databases.ts';
import { fc } from '../property.ts';

const files = fc.constantFrom(
  '',
  'services: {web: {x-ingress: [{host: a.test, port: 80}]}}',
  'services: {web: {environment: {A: b}, depends_on: {mail: {}}}}\nvolumes: {uploads: {}}',
  'services: {report: {environment: {DATABASE_URL: "postgresql://me@elsewhere:5432"}, depends_on: [web]}}',
);

test('removing a database leaves the file as it was before the database was added', async () => {
  await fc.assert(
    fc.property(
      files,
      fc.constantFrom(...databaseKinds),
      fc.constantFrom('web', '1st'),
      (text, kind, service) => {
        const added = withAdditions(text, databaseFiles({ kind }, [service]));
        expect(databasesIn(added)).toEqual([kind]);
        expect(parse(withoutDatabase(added, kind))).toEqual(parse(text));
        expect(withoutDatabase(text, kind)).toBeNull();
      },
    ),
  );
});
