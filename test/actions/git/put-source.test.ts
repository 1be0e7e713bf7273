import { expect, test } from 'vitest';
import { putSource } from '../../../src/actions/git/put-source.ts';
import { realRandom } from '../../../src/os/real-random.ts';

const settings = { url: 'https://a.example/r.git', variables: { DOMAIN: 'a' }, secrets: { KEY: 'b' } };
const context = {
  queries: { record: () => ({ value: { id: '1', settings } }) },
  records: { edit: async () => 2 },
  random: realRandom,
};

function remove(name: string) {
  const body = { variables: { [name]: null }, secrets: { [name]: null } };
  return putSource(context as never, { project: 'shop', update: true, body }, {} as never);
}

test('only a variable or secret that exists can be removed', async () => {
  for (const name of ['DOMAIN', 'KEY']) expect(await remove(name)).toMatchObject({ run: 2 });
  await expect(remove('KYE')).rejects.toMatchObject({
    message: 'shop has no variable or secret KYE',
    hint: 'it has: DOMAIN, KEY',
  });
});
