import { expect, test } from 'vitest';
import { putConfig } from '../../fakes/config-object.ts';
import { alarmsOf, EtcdStores, eventually } from './stores.ts';

const stores = new EtcdStores(3);

test('a manager keeps its term while its member of etcd hangs, and reports an etcd without a leader', async () => {
  const { etcd } = stores;
  const statuses = JSON.parse(await etcd.ctl('endpoint', 'status', '-w', 'json'));
  const leads = (endpoint: string): boolean =>
    statuses.some(
      (one: { Endpoint: string; Status: { leader: number; header: { member_id: number } } }) =>
        one.Endpoint.endsWith(endpoint) && one.Status.leader === one.Status.header.member_id,
    );
  const [used, ...others] = etcd.members.toSorted(
    (a, b) => Number(leads(a.endpoint)) - Number(leads(b.endpoint)),
  );
  const endpoints = [used, ...others].map((one) => one?.endpoint ?? '');
  const { store } = await stores.first({
    access: { ...stores.options().access, endpoints },
    leaseSeconds: 60,
  });
  const { term } = store.leadership();
  used?.signal('SIGSTOP');
  expect((await store.propose([putConfig('a', '1', 0)], { fence: term })).kind).toBe('applied');

  used?.signal('SIGCONT');
  await Promise.all(others.map((one) => one.kill()));
  await eventually(
    () => store.problem()?.message.includes(`${used?.endpoint}: it has no leader`) === true,
  );
  expect(alarmsOf(store)).toEqual(['etcd-unusable']);
  await others[0]?.start();
  await eventually(() => store.problem() === null);
  expect((await store.propose([putConfig('a', '2')], { fence: term })).kind).toBe('applied');
});
