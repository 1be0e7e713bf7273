import { describe, expect, test } from 'vitest';
import { printYaml } from '../../src/spec/print/yaml.ts';
import { loadFiles } from './load-files.ts';

const projectName = { name: 'app', isExplicit: false };

function loaded(files, options = {}) {
  const result = loadFiles(files, { projectName, ...options });
  if (result.kind !== 'loaded') throw new Error(JSON.stringify(result));
  return result;
}

/** `line:column message (hint)` */
function problems(text: string): string[] {
  const result = loadFiles({ 'compose.yaml': text }, { projectName });
  return result.diagnostics.map(
    ({ line, column, message, hint }) => `${line}:${column} ${message} (${hint})`,
  );
}

describe('jobs', () => {
  const file = `
include: [other.yaml]
services:
  db: {image: db}
jobs:
  report:
    build: ./report
    environment: [HOME]
    env_file: report.env
    volumes: ["./out:/out:ro"]
    depends_on: [db, migrate]
    triggers: {manual: "\${MANUAL:-false}", schedule: ["0 3 * * *"]}
`;
  const files = {
    'compose.yaml': file,
    'report.env': 'A=1',
    'other.yaml': 'jobs: {migrate: {image: db, triggers: {manual: true}}}',
  };

  test('go through the same phases as services', () => {
    const { services } = loaded(files).project;
    expect(services.report).toMatchObject({
      build: { context: '/app/report', dockerfile: 'Dockerfile' },
      environment: { HOME: '/home/app', A: '1' },
      volumes: [{ type: 'bind', source: '/app/out', read_only: true }],
      networks: { default: null },
      depends_on: { db: { condition: 'service_started' } },
      triggers: { manual: false, schedule: [{ cron: '0 3 * * *' }] },
    });
    expect(services.migrate.triggers).toEqual({ manual: true });
  });

  test('are printed under `jobs`, and load again as they were', () => {
    const { project } = loaded(files);
    const text = printYaml(project, { escapeDollars: true });
    expect(text).toMatch(/^services:\n {2}db:\n( {4}.*\n)+jobs:\n {2}migrate:/m);
    expect(loaded({ 'compose.yaml': text, 'report.env': 'A=1' }).project).toEqual(project);
  });

  test('a later file replaces the schedule, and a profile disables the job', () => {
    const later = 'jobs: {report: {profiles: [night], triggers: {schedule: [{cron: "5 4 * * *"}]}}}';
    const result = loaded(
      { ...files, 'later.yaml': later },
      { files: ['/app/compose.yaml', '/app/later.yaml'] },
    );
    expect(result.disabledServices.report.triggers.schedule).toEqual([{ cron: '5 4 * * *' }]);
  });

  const job = (lines: string): string =>
    `jobs:\n  j:\n    image: x\n${lines.replaceAll(/^/gm, '    ')}\n`;
  const scheduled = (entry: string): string => job(`triggers:\n  schedule:\n    - ${entry}`);

  test.for([
    [scheduled('"0 0 31 2 *"'), /^6:11 job `j`: the schedule "0 0 31 2 \*" never fires/],
    [scheduled('cron: "0 0 3 * * *"'), /^6:11 .*needs five fields, not 6 .*no seconds/],
    [scheduled('"@daily"'), /^6:11 .*write "0 0 \* \* \*"/],
    [scheduled('"0 24 * * *"'), /^6:11 .*invalid hour: "24" .*0 to 23/],
    [scheduled('"0 0 * * MON-FRI"'), /^6:11 .*MON is 1/],
    [scheduled('"5/15 * * * *"'), /^6:11 .*write 5-59\/15/],
    [scheduled('""'), /^6:11 .*five fields, not 0/],
    [scheduled('{cron: "* * * * *", timezone: Mars/Base}'), /^6:31 .*"Mars\/Base" is not a time zone/],
    [scheduled('{cron: "* * * * *", concurrency: allow}'), /^6:44 .*must be `forbid` or `queue`/],
    [scheduled('{cron: "* * * * *", missed_fire: one}'), /^6:31 .*did you mean `missed_fires`/],
    [scheduled('"* * * * *"\n    - "1 * * * *"'), /^7:11 .*only one schedule/],
    [job('triggers: {schedule: "* * * * *"}'), /^4:26 .*must be a list/],
    [job('triggers: {}'), /^4:5 .*needs `manual` or `schedule`/],
    [job('triggers: {manual: true, schedule: ["* * * * *"]}'), /^4:16 .*without a schedule/],
    [job('init: true'), /job j must have the key `triggers`/],
    [job('triggers: {manual: true}\nrestart: always'), /^5:5 .*can't have `restart`/],
    [
      job('triggers: {manual: true}\ncomand: x'),
      /^5:5 `comand` is not a known key in job j .*`command`/,
    ],
    [
      job('triggers: {manual: true}\nnetworks: [back]'),
      /^5:\d+ job `j`: the network `back` is not defined/,
    ],
    [
      `${job('triggers: {manual: true}')}services: {j: {image: x}}`,
      /^2:3 `j` is both a service and a job/,
    ],
    [
      `${job('triggers: {manual: true}')}services: {s: {image: x, depends_on: [j]}}`,
      /depends on the job `j`/,
    ],
    [job('triggers: {manual: true}\nx-timeout: 30'), /`x-timeout` must be a duration/],
    [job('triggers: {manual: true}\nx-timeout: -5m'), /`x-timeout` must be a duration/],
    ['services: {s: {image: x, x-timeout: 5m}}', /`x-timeout` has no effect here/],
    ['services: {s: {image: x, triggers: {manual: true}}}', /^1:26 .*top-level `jobs`/],
  ])('a mistake is reported once, with its position: %#', ([text, expected]) => {
    expect(problems(text)).toEqual([expect.stringMatching(expected)]);
  });
});

describe('x-autoscale', () => {
  const web = (lines: string): string =>
    `services:\n  web:\n    image: x\n${lines.replaceAll(/^/gm, '    ')}\n`;
  const valid = 'x-autoscale: {max: 4, cpu: 70}';

  test('takes numbers from variables', () => {
    const { services } = loaded({
      'compose.yaml': web('x-autoscale: {max: "${MAX:-9}", cpu: 70}'),
    }).project;
    expect(services.web['x-autoscale']).toEqual({ max: 9, cpu: 70 });
  });

  test.for([
    ['x-autoscale: true', /^4:18 .*must be a mapping such as/],
    ['x-autoscale: {cpu: 70}', /must have the key `max`/],
    ['x-autoscale: {max: 4}', /^4:5 .*needs cpu, memory or requests_per_second/],
    ['x-autoscale: {max: 4, cpus: 70}', /^4:27 .*did you mean `cpu`/],
    ['x-autoscale: {max: 4, cpu: 0.7}', /^4:32 .*must be a percentage such as 70/],
    ['x-autoscale: {max: 4, cpu: 70%}', /^4:32 .*70%/],
    ['x-autoscale: {min: 0, max: 4, cpu: 70}', /^4:19 .*min must be 1 or more/],
    ['x-autoscale: {min: 5, max: 4, cpu: 70}', /^4:27 .*less than min/],
    ['x-autoscale: {max: 4, cpu: 70, scale_down_after: soon}', /^4:36 .*a duration of up to an hour/],
    ['x-autoscale: {max: 4, memory: 70}', /^4:27 .*there is none .*mem_limit/],
    ['x-autoscale: {max: 4, requests_per_second: 70}', /^4:27 .*has no route/],
    [`${valid}\ncontainer_name: one`, /^5:5 .*only one can be named one/],
    [`${valid}\ndeploy: {mode: global}`, /^5:14 .*the mode global/],
    [`${valid}\nports: [{target: 80, published: "80", mode: host}]`, /^5:13 .*port 80/],
    [`${valid}\nscale: 9`, /^5:5 .*scale is 9, but x-autoscale allows 1 to 4/],
    [`deploy:\n  ${valid}`, /^5:7 .*has no effect here/],
    ['x-autoscaler: {max: 4, cpu: 70}', /^4:5 .*has no effect here/],
  ])('%s', ([lines, expected]) => {
    expect(problems(web(lines))).toEqual([expect.stringMatching(expected)]);
  });
});
