import { basename } from 'node:path';
import { listStandbyCopies } from '../../../src/api/standby.ts';
import { deploy, writeOnServer } from './code-steps.ts';
import { isWrittenInProject, toolService } from './compose-file.ts';
import { givenFile, isInRepository, type Mount } from './layout.ts';
import { nameOf } from './model.ts';
import type { Write } from './probe.ts';
import { Fault, type Story } from './story.ts';

// The steps that change the data, or the machines that have it.

/** Containers change or delete files of the code, as an installer does. */
export async function changeInContainers(story: Story): Promise<void> {
  const { model, layout, machines, pick } = story;
  for (const mount of layout.mounts.filter((one) => isWrittenInProject(one) && !isOfTool(one))) {
    const names = [...model.filesIn(mount).keys()].filter((one) => /^(?:|given|more\/\w+)$/.test(one));
    const name = pick(...names, undefined);
    if (name === undefined) continue;
    const action = name === '' ? 'append' : pick('append', 'delete');
    const write: Write = { mount, name, action, word: story.word('changed'), isAsUser: false };
    const visit = await machines.visit(nameOf(mount.users[0], model.code), [], [write]);
    if (visit?.couldWrite[0] !== true) throw new Fault(`${mount.source}/${name} can't be changed`);
    model.write(write);
  }
  await story.judge({ isUntouched: true });
}

export function isOfTool({ users }: Mount): boolean {
  return users.includes(toolService);
}

/** A service behind a profile writes to a path that the others only read, as certbot does. */
export async function runTool(story: Story): Promise<void> {
  const { layout, machines, model, site } = story;
  const mount = layout.mounts.find(isOfTool);
  const write: Write = {
    mount,
    name: 'by-tool',
    action: 'append',
    word: story.word('tool'),
    isAsUser: false,
  };
  await story.expect(true, machines.runOnce(toolService, write, site.isShell ? site.owner : {}));
  model.write(write);
  await story.judge({ isUntouched: true });
}

/** The admin edits the files outside the project, and restarts the containers. */
export async function restart(story: Story): Promise<void> {
  const { layout, site, model } = story;
  for (const mount of layout.mounts.filter((one) => !isInRepository(one) && one.content === 'filled'))
    if (!story.unsaved.some((one) => `${mount.path}/`.startsWith(`${one.path}/`)))
      writeOnServer(story, givenFile(mount), { words: [story.word('admin')], isExecutable: false });
  await story.expect(
    true,
    site.compose('restart', ...layout.services.map((one) => nameOf(one, model.code))),
  );
  await story.judge();
}

/** Deploying the same code to the new cluster restarts no container. */
export async function grow(story: Story): Promise<void> {
  const { lastWay, model } = story;
  await story.machines.grow();
  story.isCluster = true;
  if (lastWay === undefined) await story.judge({ isUntouched: true });
  else await deploy(story, lastWay, model.code, { isUntouched: true });
}

export async function upgrade(story: Story): Promise<void> {
  await story.machines.upgrade();
  story.lastWay = undefined;
  await story.judge({ isUntouched: true });
}

export async function reboot(story: Story): Promise<void> {
  const { startedByHand = [] } = story.layout;
  await story.machines.reboot();
  if (startedByHand.length > 0) await story.expect(true, story.site.compose('start', ...startedByHand));
  await story.judge();
}

export async function downAndUp(story: Story): Promise<void> {
  const { layout, site, model, pick } = story;
  await story.expect(true, site.compose('down'));
  story.emptyAnonymous(layout.services);
  story.revisions = [];
  // The only copy of a password that was never stored is then in the first user's `.env`.
  const needsDotenv = layout.hasGeneratedPassword && !site.hasStoredPassword;
  const isPossible = (way: string): boolean =>
    needsDotenv ? /shell|laptop/.test(way) : way !== 'editor';
  await deploy(story, pick(...layout.ways.filter(isPossible)), model.code);
}

/** The mounts whose data a user can move by their name. A path within another written one belongs to that. */
export function movableMounts({ layout: { mounts, isMovable } }: Story): Mount[] {
  const written = mounts.filter((one) => isWrittenInProject(one) && !isOfTool(one));
  const isInner = ({ source }: Mount): boolean =>
    mounts.some(
      (one) => !one.isReadOnly && source.startsWith(`${one.source}/`) && source !== one.source,
    );
  return isMovable !== true
    ? []
    : [...written.filter((one) => !isInner(one)), ...mounts.filter((one) => one.place === 'volume')];
}

function volumeNameOf({ place, source }: Mount): string {
  return place === 'volume' ? `app_${source}` : source;
}

export async function move(story: Story): Promise<void> {
  const { machines, site, pick } = story;
  const name = volumeNameOf(pick(...movableMounts(story)));
  const listed = await story.expect(true, site.run('node', 'ls', '--format', '{{.Hostname}}'));
  const node = pick(...listed.trim().split('\n').sort().slice(1));
  story.note(`${name} to ${node}`);
  const attempt = () => machines.run(['volume', 'move', name, node], site.owner);
  let outcome = await attempt();
  if (
    !outcome.isOk &&
    uncopiedMounts(story).some((one) =>
      outcome.output.includes(`/${basename(one.source === '.' ? one.path : one.source)} `),
    )
  ) {
    await story.refuse(async () => outcome);
    if (!site.isShell || !story.fits(story.model.code)) return;
    await deploy(story, 'shell', story.model.code);
    outcome = await attempt();
  }
  await story.expect(true, Promise.resolve(outcome));
  await story.judge();
}

/** The read-only paths that a revision may lack: missing ones, and those that a shell has mounted on one machine. */
function uncopiedMounts({ layout, site, lastWay }: Story): Mount[] {
  const isInPlace = site.isShell && !layout.startsAsCluster && lastWay === undefined;
  return layout.mounts.filter((one) => one.isReadOnly && (isInPlace || one.content === 'missing'));
}

/** Waits for copies that have all writes, and promotes one. */
export async function promote(story: Story): Promise<void> {
  const { machines, site, pick } = story;
  const name = volumeNameOf(pick(...movableMounts(story)));
  story.note(name);
  const sinceMs = machines.nowMs();
  for (let waits = 0; ; waits += 1) {
    const copies = await machines.call((client) => client.call(listStandbyCopies, {}));
    if (copies.length > 0 && copies.every((one) => one.timeMs > sinceMs)) break;
    if (waits === 30) throw new Fault(`there is no fresh standby copy: ${JSON.stringify(copies)}`);
    await machines.wait(2_000);
  }
  await story.expect(true, machines.run(['volume', 'promote', '--yes', name], site.owner));
  await story.judge();
}

/** A backup may lack a directory of the system, and read-only files outside the project. The restore names those. */
export async function recover(story: Story): Promise<void> {
  const { model, site, layout } = story;
  story.revisions = [];
  const output = await story.change(model.code, model.settings, () => site.recover());
  const words = output.match(/[\w./-]*\w/g) ?? [];
  const isNamed = ({ path }: Mount): boolean =>
    words.some((one) => path === one || path === `${one}-real`);
  const isOutside = ({ place }: Mount): boolean =>
    place === 'elsewhere' || (place === 'above' && site.isShell);
  story.unsaved = layout.mounts.filter(
    (one) =>
      story.unsaved.includes(one) ||
      one.place === 'system' ||
      (one.isReadOnly && isOutside(one) && isNamed(one)),
  );
  story.isCluster = false;
  await story.judge();
}
