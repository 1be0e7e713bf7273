import { seededRandom } from '../../fakes/seeded-random.ts';
import { pick, type Step } from '../steps.ts';
import { containerOf, type Drawing, ports, someService } from './edits.ts';
import { repository } from './registry.ts';
import { projectOf } from './workspace.ts';

// What scripts ask an engine, from Docker's help. `ask` before a command compares what it prints.

const questionCount = 6;

/** They have their own random numbers, so that a new question changes no story. */
export function questionsOf(story: Drawing, seed: number): Step[] {
  const drawing = { ...story, random: seededRandom(seed * 1000 + story.steps.length) };
  const draw = drawing.kind === 'compose' ? composeQuestion : swarmQuestion;
  return Array.from({ length: questionCount }, () => `ask ${draw(drawing)}`);
}

export function isQuestion(step: Step): boolean {
  return step.startsWith('ask ');
}

/** The lists that Docker sorts by name. In the others, its order depends on times or on chance. */
const sortedLists = /^ask (?:\w+ ls|stack services|compose ps -a --format) /;

/** The printed lines, without the IDs, which differ between the engines. */
export function answerIn(question: Step, stdout: string): string {
  const lines = (stdout.match(/.+/g) ?? []).map((line) =>
    line.replace(/\b(?:[\da-z]{25,}|(?=[a-z]*\d|[a-z]{12}$)[\da-z]{12})\b/g, 'ID').trim(),
  );
  const isSorted = sortedLists.test(question) && !question.includes('dangling');
  return (isSorted ? lines : lines.sort()).join(' | ');
}

function composeQuestion(drawing: Drawing): string {
  const { random, workspace } = drawing;
  const [project, service] = [projectOf(workspace), someService(drawing)];
  const ofProject = `label=com.docker.compose.project=${project}`;
  const status = pick(random, ['running', 'exited', 'paused', 'created']);
  const filter = pick(random, [
    ofProject,
    `label=com.docker.compose.service=${service}`,
    'label=com.docker.compose.oneoff=False',
    'label=com.docker.compose.container-number=2',
    `name=${project}-${service}`,
    'id=',
    `status=${status}`,
    'exited=0',
    `health=${pick(random, ['healthy', 'unhealthy', 'none'])}`,
    `publish=${pick(random, ports)}`,
    `volume=${pick(random, [`${project}_data`, '/data'])}`,
    `network=${project}_${pick(random, ['default', 'back'])}`,
  ]);
  const field = pick(random, [
    '.State.Status',
    '.State.Running',
    '.State.Health.Status',
    '.HostConfig.RestartPolicy.Name',
    '.Config.Image',
    '.Name',
  ]);
  return pick(random, [
    `compose ps ${pick(random, ['-q', '-aq', '--services'])} ${service}`,
    `compose ps ${pick(random, ['-q', '-aq', '--services', '-a --services', '--orphans=false -q'])}`,
    `compose ps --services ${pick(random, ['--status ', '--filter status='])}${status}`,
    `compose ps -a --format {{.Service}},{{.${pick(random, ['Name', 'State', 'Health', 'Project'])}}}`,
    `compose ls ${pick(random, ['-q', '-aq', '-aq --filter name=app'])}`,
    `compose port ${service} 80`,
    `compose images -q ${service}`,
    'compose volumes -q',
    `run -i --rm --network none ${repository}:1 seq 3`,
    `compose config --${pick(random, ['services', 'volumes', 'networks', 'profiles', 'images'])}`,
    `ps --format {{.Names}} -f ${filter}`,
    `ps -a --format {{.Names}} -f ${filter}`,
    `ps -a --format {{.Names}} -f ${filter}`,
    `inspect -f {{${field}}} ${containerOf(drawing)}`,
    `volume ls -q -f ${pick(random, [ofProject, `name=${project}_`, 'dangling=true'])}`,
    `network ls --format {{.Name}} -f ${pick(random, [ofProject, `name=${project}_`])}`,
  ]);
}

function swarmQuestion(drawing: Drawing): string {
  const { random, workspace } = drawing;
  const stack = projectOf(workspace);
  const service = `${stack}_${someService(drawing)}`;
  const ofStack = `label=com.docker.stack.namespace=${stack}`;
  const wanted = '-f desired-state=running';
  const field = pick(random, [
    '.UpdateStatus.State',
    '.Spec.Name',
    '.Spec.Mode.Replicated.Replicas',
    '.Spec.TaskTemplate.ContainerSpec.Image',
    '.PreviousSpec.TaskTemplate.ContainerSpec.Image',
  ]);
  return pick(random, [
    'stack ls --format {{.Name}},{{.Services}}',
    `stack services ${stack} --format {{.Name}},{{.${pick(random, ['Mode', 'Replicas', 'Ports', 'Image'])}}}`,
    `stack ps ${stack} ${wanted} ${pick(random, ['-q', '--format {{.Name}}'])}`,
    `service ps ${service} ${wanted} ${pick(random, ['-q', '--format {{.Name}},{{.Image}}'])}`,
    `service ls --format {{.Name}} -f ${pick(random, [`name=${service}`, ofStack, 'mode=global'])}`,
    'service ls --format {{.Name}},{{.Replicas}}',
    `service inspect -f {{${field}}} ${service}`,
    `service inspect -f {{${field}}} ${service}`,
    `${pick(random, ['secret', 'config'])} ls --format {{.Name}}${pick(random, ['', '', '', ` -f ${ofStack}`])}`,
    `${pick(random, ['network', 'volume'])} ls --format {{.Name}} -f ${ofStack}`,
    `ps -q -f ${pick(random, [`name=${service}`, `label=com.docker.swarm.service.name=${service}`, ofStack])}`,
  ]);
}
