import type { User } from './cast.ts';
import { deploy, isOnServer } from './everyday-steps.ts';
import { BrokenLaw, type TeamStory } from './story.ts';

// The steps in which Flotilla copies or keeps files by itself, on a disk that may have no room for them.

/** Writes a file that is larger than the space that it leaves. */
async function writeLarge(story: TeamStory, { app }: User, path: string): Promise<void> {
  const mebibytes = Math.floor((0.55 * story.servers.freeBytes(app.host)) / 1024 ** 2);
  await story.inWeb(app, `mkdir -p $(dirname ${path}) && head -c ${mebibytes}m /dev/zero >${path}`);
}

export async function leaveJunk(story: TeamStory, user: User): Promise<void> {
  await writeLarge(story, user, '/srv/debug.out');
  await deploy(story, user, { version: story.word('v') });
}

/** The upload is the last copy of its data. The user finds it in a kept volume, and then deletes that. */
export async function leaveUpload(story: TeamStory, user: User): Promise<void> {
  await writeLarge(story, user, '/srv/uploads/film.mp4');
  await deploy(story, user, { version: story.word('v') });
  const { stdout } = await story.type(user, ['volume', 'kept', '-q']);
  const [kept] = stdout.match(/\S+uploads\.written\S+/) ?? [];
  if (kept === undefined) throw new BrokenLaw({ law: 2, what: 'an upload is lost', detail: stdout });
  const context = isOnServer(user) ? [] : ['--context', user.app.host];
  await story.typeExactly(user, [...context, 'volume', 'rm', kept]);
}

/** The web server stops while its files are copied into the new volume. */
export async function addVolume(story: TeamStory, user: User): Promise<void> {
  const { app } = user;
  const path = `/${story.word('files')}`;
  await story.inWeb(app, `mkdir ${path} && cd ${path} && seq 3000 | xargs touch`);
  await story.type(user, ['volume', 'add', path, '--service', app.names.web]);
  app.model.keys = [...app.model.keys, app.model.storedKey];
  app.model.volumes = [...app.model.volumes, path];
  const count = await story.inWeb(app, `ls ${path} | wc -l`);
  if (count !== null && count !== '3000')
    throw new BrokenLaw({ law: 2, what: 'a new volume lacks its files', detail: count });
}
