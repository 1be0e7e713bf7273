/**
 * The end-to-end tests that CI takes from `make test-long`. CI must end within 45 minutes on two slow cores, so a new
 * entry has to replace another one. The tests of released versions come first.
 */
export const ciSuite: readonly string[] = Object.entries({
  releases: ['2aa70211', 'a7724b7e', '9a7bd0f6', '9a7bd0f6-cluster', 'going-back'],
  cluster: ['budgets', 'judged-faults', 'problems/problems', 'releases', 'standby'],
  ingress: ['metrics', 'proxy-guards', 'proxy-responses', 'streams', 'updates'],
  manual: ['production', 'tutorials'],
  product: ['app-backup', 'bad-input', 'deployers', 'habits', 'recovery', 'releases', 'revisions'],
  ui: ['tasks'],
}).flatMap(([dir, names]) => names.map((name) => `test/e2e/${dir}/${name}.e2e.ts`));
