import { canBeginInEditor, isTypable } from './checkout.ts';
import { givenFile, isInRepository, projectDir, systemDir, type Way } from './layout.ts';
import { type Code, type Flaw, nameOf, renamedService, type Revision } from './model.ts';
import type { File } from './probe.ts';
import { firstPassword } from './site.ts';
import { Fault, type Story } from './story.ts';

// The steps that change the code or the settings.

export async function firstDeployment(story: Story): Promise<void> {
  const { layout, model, site, machines, pick } = story;
  const isPossible = (way: Way): boolean =>
    way === 'editor' ? canBeginInEditor(layout) : machines.upgrade === undefined || way !== 'pipeline';
  const way = pick(...layout.ways.filter(isPossible));
  const files = new Map<string, File>();
  for (const mount of layout.mounts.filter((one) => one.content === 'filled' || one.isFile)) {
    const words = mount.content === 'filled' ? ['first'] : [];
    const file = { words, isExecutable: mount.isExecutable === true };
    if (!isInRepository(mount)) writeOnServer(story, givenFile(mount), file);
    else files.set(givenFile(mount), file);
    if (isInRepository(mount) && !mount.isFile && !mount.isShallow)
      files.set(`${mount.path}/more/old`, file);
  }
  const hasDotenv = way === 'shell' || way === 'laptop';
  const password = layout.hasGeneratedPassword ? (hasDotenv ? firstPassword : null) : 'none';
  model.stored = { password, domains: {} };
  if (layout.startsAsCluster) await machines.grow();
  story.isCluster = layout.startsAsCluster;
  for (const name of layout.externalVolumes ?? []) await site.run('volume', 'create', name);
  await deploy(story, way, { version: 1, files, isRenamed: false });
  site.hasStoredPassword = password === null;
}

export function writeOnServer({ site, model }: Story, path: string, file: File): void {
  site.checkout.writeFile(path, file);
  model.data.set(path, file);
}

export async function deploy(
  story: Story,
  way: Way,
  code: Code,
  { isUntouched = false } = {},
): Promise<void> {
  const { model, site, layout, machines } = story;
  story.note(`by ${way}`);
  const options = { running: story.revisions.at(-1)?.code, isAtomic: story.pick(true, false) };
  if ((await story.change(code, model.stored, () => site.deploy(way, code, options))) === null) return;
  story.lastWay = way;
  const isOutside = (permit: string): boolean =>
    layout.publicDir === undefined
      ? permit.includes('=/srv/elsewhere') || permit.endsWith(`=${systemDir}`)
      : !/\/projects\/app|\/deploy\b/.test(permit);
  // The paths of a release may lie anywhere.
  const needless = machines.upgrade === undefined ? site.permits.filter((one) => !isOutside(one)) : [];
  if (needless.length > 0) throw new Fault(`the project's own paths need ${needless.join(' ')}`);
  await story.judge({ isUntouched });
}

/** `env apply`, and a deployment of the code that runs, change nothing. It uses none of the seed's choices. */
export async function stepAfter(story: Story): Promise<void> {
  const { model, site, layout } = story;
  const way = layout.ways.find((one) => one !== 'editor');
  const commands = [
    () => site.run('env', 'apply', 'app'),
    ...(way === undefined
      ? []
      : [() => site.deploy(way, model.code, { running: model.code, isAtomic: true })]),
  ];
  for (const command of commands) {
    await story.change(model.code, model.stored, command);
    await story.judge();
  }
}

/** Changes files and x bits, and often nothing else. The editor only changes and adds texts. */
function edited({ layout, model: { code }, pick, site, ...story }: Story, way: Way, word: string): Code {
  const files = new Map(code.files);
  for (const [path, file] of code.files) {
    if (way === 'editor' && !isTypable(path)) continue;
    const change = pick('text', 'text', 'text', 'x bit', 'both', 'none');
    const words = change === 'text' || change === 'both' ? [word] : file.words;
    const isFlipped = way !== 'editor' && (change === 'x bit' || change === 'both');
    if (words !== file.words || isFlipped)
      files.set(path, { words, isExecutable: file.isExecutable !== isFlipped });
  }
  // Without Git, nothing says whether a new file is code.
  const dirs = layout.mounts.filter(
    (one) => layout.hasGit && code.files.has(`${one.path}/given`) && !one.isShallow,
  );
  for (const path of new Set(dirs.flatMap((one) => [`${one.path}/more/old`, `${one.path}/more/new`]))) {
    if (pick(true, false) || (way === 'editor' && (files.has(path) || !isTypable(path)))) continue;
    if (!files.delete(path)) files.set(path, { words: [word], isExecutable: false });
  }
  const isSame =
    files.size === code.files.size && [...files].every(([path, one]) => code.files.get(path) === one);
  // As with Docker, the container of a shell keeps a mounted file that was replaced.
  const isReplaced = pick(true, false) || isSame || site.isShell;
  return { ...code, files, version: isReplaced ? nextVersion(story.revisions) : code.version };
}

function nextVersion(revisions: readonly Revision[]): number {
  return Math.max(...revisions.map((one) => one.code.version)) + 1;
}

export function edit(story: Story): Promise<void> {
  const way = story.pick(...story.layout.ways);
  return deploy(story, way, edited(story, way, story.word('edit')));
}

export function rename(story: Story): Promise<void> {
  const way = story.pick(...story.layout.ways);
  const code = edited(story, way, story.word('edit'));
  return deploy(story, way, { ...code, isRenamed: !code.isRenamed });
}

/**
 * Deploys a version that fails. Its files must be gone at once if no container of it is left, as after a failed
 * migration and with `failure_action: rollback`. Otherwise, they must be gone after a rollback.
 */
export async function fail(story: Story, flaw: Flaw): Promise<void> {
  const { model, site, layout, pick } = story;
  const way = pick(...layout.ways);
  story.note(`by ${way}, ${Object.values(flaw).join(' ')}`);
  const code = { ...edited(story, way, story.word('bad')), version: 1_000, flaw };
  const attempt = () => site.deploy(way, code, { running: model.code, isAtomic: true });
  if (!story.fits(code)) return story.refuse(attempt);
  await story.expect(false, attempt());
  story.lastWay = undefined;
  const isUndone = flaw.kind === 'crash' && flaw.isUndone;
  if (isUndone) await putFilesBack(story);
  if (isUndone || (flaw.kind === 'migration' && !site.isShell)) await story.judge();
  if (!isUndone) await rollBack(story, story.revisions.at(-1), { isNumbered: true, from: code });
}

/** The directory of a shell is the user's own, so no command changes it. */
async function putFilesBack(story: Story): Promise<void> {
  const { site, layout, model } = story;
  if (!site.isShell) return;
  site.switchTo(model.code);
  await story.expect(
    true,
    site.compose('restart', ...layout.services.map((one) => nameOf(one, model.code))),
  );
}

/** `flotilla rollback`. A release that lacks it has `compose rollback` in its place. */
export async function rollBack(
  story: Story,
  target: Revision | undefined,
  { isNumbered, from = story.model.code }: { isNumbered: boolean; from?: Code },
): Promise<void> {
  const { model, site, machines } = story;
  const number = `${target?.number ?? 99}`;
  const command = () =>
    machines.lacksRollback
      ? site.compose('rollback', '--wait', number)
      : site.run('rollback', '-p', 'app', ...(isNumbered ? [number] : []));
  if (target === undefined) return story.refuse(command);
  story.note(`back to ${number}`);
  await afterRollback(story, from, await story.change(target.code, model.stored, command));
}

/** `compose rollback` takes the settings back, too. */
export async function restoreRevision(story: Story): Promise<void> {
  const { code: from } = story.model;
  const { number, code, settings } = story.revisions.at(-2) ?? story.revisions[0];
  story.note(`back to ${number}`);
  const command = () => story.site.compose('rollback', '--wait', `${number}`);
  await afterRollback(story, from, await story.change(code, settings, command));
}

async function afterRollback(story: Story, from: Code, output: string | null): Promise<void> {
  const { site, model, layout } = story;
  if (output === null) return;
  const isNamed = site.isShell && layout.hasGit && layout.publicDir === undefined && !story.isCluster;
  const unnamed = [...(isNamed ? model.code.files : [])].filter(
    ([path, { words }]) =>
      isTypable(path) &&
      !model.data.has(path) &&
      from.files.get(path)?.words.join() !== words.join() &&
      !output.includes(`.${path.slice(projectDir.length)}`),
  );
  if (unnamed.length > 0)
    throw new Fault(`the rollback doesn't name ${unnamed.map(([path]) => path).join(', ')}\n${output}`);
  await putFilesBack(story);
  await story.judge();
}

export async function newPassword(story: Story): Promise<void> {
  const { model, site } = story;
  const password = story.word('secret');
  await story.expect(true, site.run('env', 'set', 'app', '--secret', `PASSWORD=${password}`));
  model.stored = { ...model.stored, password };
  site.hasStoredPassword = true;
  if ((await story.change(model.code, model.stored, () => site.run('env', 'apply', 'app'))) !== null)
    await story.judge();
}

export async function newDomain(story: Story): Promise<void> {
  const { model, site } = story;
  const [host, service] = [`${story.word('site')}.localhost`, nameOf(renamedService, model.code)];
  const settings = { ...model.stored, domains: { ...model.stored.domains, [host]: service } };
  const add = () => site.run('ingress', 'add', 'app', host, '--service', service, '--port', '8080');
  if ((await story.change(model.code, settings, add)) === null) return;
  model.stored = settings;
  await story.judge();
}
