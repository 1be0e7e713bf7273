/**
 * The end-to-end tests that CI always takes from `make test-long`: the upgrade from the last release, every test of
 * roles, permits and escapes, and the main stories. CI must end within 45 minutes on two slow cores, so another entry
 * has to replace one of these.
 */
export const ciSuite: readonly string[] = Object.entries({
  releases: ['4068f098', '4068f098-cluster', '4068f098-manual'],
  cluster: [
    'access',
    'budgets',
    'judged-faults',
    'pipeline',
    'problems/problems',
    'releases',
    'standby',
    'trust',
    'users',
  ],
  docker: ['mounted-socket'],
  etcd: ['access'],
  images: ['scans'],
  ingress: ['metrics', 'proxy-guards', 'proxy-responses', 'published-ui', 'streams', 'updates'],
  manual: ['production', 'tutorials'],
  net: ['forgery'],
  product: [
    'app-backup',
    'bad-input',
    'deployers',
    'habits',
    'hostile-builds',
    'image-configs',
    'late-mounts',
    'other-users',
    'permit-ways',
    'previews',
    'project-paths',
    'recovery',
    'releases',
    'restored-paths',
    'revisions',
  ],
  ui: ['cluster', 'repositories', 'tasks'],
}).flatMap(([dir, names]) => names.map((name) => `test/e2e/${dir}/${name}.e2e.ts`));
