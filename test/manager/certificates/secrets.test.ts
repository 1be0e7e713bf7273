import { expect, test } from 'vitest';
import { ingressCertificates } from '../../../src/cluster/view/ingress-certificates.ts';
import { revisionProject } from '../../../src/cluster/decide/rollback.ts';
import { serviceUpdate } from '../../../src/cluster/decide/service-change.ts';
import { allOf } from '../../../src/cluster/state/view.ts';
import { checkSecretCertificates } from '../../../src/manager/certificates/check-secrets.ts';
import { World } from '../../cluster/world.ts';
import { dayMs, hostCertificate } from '../../fakes/host-certificates.ts';
import { leader, routed } from './leader.ts';

const host = 'shop.test';
const withSecret = (pem: string, more = {}) => routed([{ host, tls: 'site', ...more }], pem);

async function findings(one: ReturnType<typeof leader>, pem: string, more = {}) {
  const checked = await one.manager.control.check(withSecret(pem, more));
  return checkSecretCertificates(checked, 'shop', one.clock.nowMs());
}

test.for([
  [0, []],
  [80, [{ severity: 'warning', code: 'TRUST_CERTIFICATE_EXPIRES' }]],
  [
    91,
    [{ severity: 'error', message: expect.stringMatching(/^service web: secret site .* expired on /) }],
  ],
  [-1, [{ severity: 'error', message: expect.stringContaining('only valid from') }]],
] as const)('a certificate for 90 days that is %i days old', async ([days, expected]) => {
  const one = leader();
  expect(await findings(one, hostCertificate(host, one.clock.nowMs() - days * dayMs).pem)).toMatchObject(
    expected,
  );
});

test('the certificate has to cover the hosts that are redirected, too', async () => {
  const one = leader();
  const { pem } = hostCertificate(host, one.clock.nowMs());
  expect(await findings(one, pem, { redirect_from: ['www.shop.test'] })).toMatchObject([
    { code: 'TRUST_BAD_CERTIFICATE', path: 'services.web.x-ingress[0].tls' },
  ]);
});

test('a certificate that has expired while it was served is a warning, so the service can be updated', async () => {
  const one = leader();
  const { pem } = hostCertificate(host, one.clock.nowMs());
  await one.manager.control.deploy(withSecret(pem));
  await one.advance(91 * dayMs);
  expect(await findings(one, pem)).toMatchObject([{ severity: 'warning' }]);
  expect(one.status(host)).toMatchObject({ source: 'secret', state: 'expired' });
});

test('a new certificate replaces no container, and an update of the service keeps it', () => {
  const world = new World({ daemonVersion: '0.2.0' });
  const [first, second] = [hostCertificate(host).pem, hostCertificate(host).pem];
  const containers = () => allOf(world.view, 'task').map((one) => one.containerId);
  world.up(withSecret(first));
  world.settle();
  const before = containers();
  expect(before).toHaveLength(1);
  world.up(withSecret(second));
  world.settle();
  expect(containers()).toEqual(before);
  expect(ingressCertificates(world.view).certificates).toMatchObject([{ hosts: [host], pem: second }]);
  const spec = { ...allOf(world.view, 'service')[0].spec, image: 'busybox:2' };
  world.up(
    serviceUpdate(world.view, { projectName: 'shop', serviceName: 'web', spec, isForced: false }),
  );
  world.settle();
  expect(ingressCertificates(world.view).certificates).toMatchObject([{ hosts: [host], pem: second }]);
  expect(revisionProject(world.view, 'shop', 1).secrets).toHaveProperty('site');
});
