import { join, relative } from 'node:path';
import { isAppError } from '../../../base/app-error.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import type { PlaceFacts } from '../../../model/data/place-facts.ts';
import { identityOf, resolveLinks } from '../../../os/exchange.ts';
import { fileFacts, freeBytes, isReadOnly } from '../../../os/files.ts';
import { mountOf } from '../../../os/mount.ts';
import { runningUsers } from '../volume-users.ts';
import { openPlace } from './install.ts';
import { containersIn } from './path-users.ts';
import { isUp } from '../../../model/container.ts';
import { type Layout, type PlaceEngine, placeFailure } from './place.ts';

/** Says what `installReceived` would meet at a volume or a path. It changes nothing. */
export async function describePlace(engine: PlaceEngine, name: string): Promise<PlaceFacts> {
  const users = runningUsers(engine, name).map((one) => one.name);
  const entry = isPathVolume(name) ? await fileFacts(name) : null;
  const facts = {
    name,
    users,
    disks: [],
    untouched: [],
    ...(entry && { entry: { kind: entry.kind, sizeBytes: entry.sizeBytes } }),
  };
  try {
    const layout = await openPlace(engine, { name, suffix: '' }).check();
    if (!isPathVolume(name)) return facts;
    const inside =
      layout.fixedDirs.length > 0 ? (await containersIn(engine, layout.dir)).filter(isUp) : [];
    return {
      ...facts,
      users: [...new Set([...users, ...inside.map((one) => one.name)])],
      disks: await disksOf(engine, name, layout),
      untouched: layout.untouched.map((one) => join(name, relative(layout.dir, one))),
    };
  } catch (error) {
    if (!isAppError(error)) throw error;
    return { ...facts, refusal: { message: error.message, hint: error.hint } };
  }
}

async function disksOf(
  engine: PlaceEngine,
  name: string,
  { dir, fixedDirs }: Layout,
): Promise<PlaceFacts['disks']> {
  const top = await resolveLinks(dir);
  const isFixed = fixedDirs.length > 0;
  const receiving = mountOf(await resolveLinks(join(engine.info().dataRoot, 'volumes')))?.target;
  const disks = [];
  for (const one of isFixed ? fixedDirs : [top]) {
    if ((await fileFacts(one))?.kind === 'file')
      throw placeFailure(`${name} can't be created, because ${one} is a file`, 'rename that file');
    if (await isReadOnly(one))
      throw placeFailure(
        `${name} can't be replaced, because ${one} is read-only`,
        'mount its disk writable',
      );
    const isCopied = mountOf(one)?.target !== receiving;
    disks.push({
      path: join(name, relative(top, one)),
      isFixed,
      ...(isCopied && {
        room: { device: (await identityOf(one))?.device ?? '', freeBytes: await freeBytes(one) },
      }),
    });
  }
  return disks;
}
