import {
  checkLogin,
  imageHistory,
  importImage,
  inspectRemoteImage,
  listImageTags,
  pruneImages,
  pushImage,
  type RegistryLogin,
  saveImages,
  searchImages,
  tagImage,
} from '../../api/image-transfers.ts';
import type { ValueOf } from '../../base/shape.ts';
import { AppError } from '../../base/app-error.ts';
import { Secret } from '../../base/secret.ts';
import { readUrl } from '../../engine/build/fetch-source.ts';
import type { Engine } from '../../engine/engine.ts';
import type { Credentials, CredentialSource } from '../../os/registry-credentials.ts';
import type { PushProgress } from '../../model/container.ts';
import { type Action, action } from '../action.ts';
import { EventQueue } from '../event-queue.ts';
import { importSettings } from './import-settings.ts';
import { neededImages } from '../../cluster/decide/revisions.ts';
import { layerEvent } from '../../model/image-events.ts';

export const imageTransferActions: readonly Action[] = [
  action(tagImage, async ({ engine }, { name, target }) => {
    await engine.images.tag(name, target);
    return {};
  }),
  action(pushImage, ({ engine }, { name, body }, { signal }) =>
    push(engine, name, accessOf(body, signal)),
  ),
  action(saveImages, ({ engine }, { names }, { signal }) => engine.images.save(names, signal)),
  action(importImage, async ({ engine, proxies }, input, { signal }) => {
    const { name, platform, comment, changes, url, body } = input;
    const archive = url === undefined ? body : readUrl(url, { proxies, signal });
    const { id } = await engine.images.import(archive, {
      references: name === undefined ? [] : [name],
      platform: platform ?? null,
      comment: comment ?? '',
      settings: changes === undefined ? null : importSettings(changes),
      signal,
    });
    return { id };
  }),
  action(imageHistory, ({ engine }, { name }) => engine.images.history(name)),
  action(pruneImages, ({ engine, queries }, { body }) =>
    engine.images.prune(body, neededImages(queries.view())),
  ),
  action(checkLogin, async ({ engine }, { body }, { signal }) => {
    await engine.images.checkLogin(body.registry, secretsOf(body), signal);
    return {};
  }),
  action(inspectRemoteImage, ({ engine }, { body }, { signal }) =>
    engine.images.inspectRemote(body.name, accessOf(body, signal)),
  ),
  action(listImageTags, ({ engine }, { body }, { signal }) =>
    engine.images.remoteTags(body.name, accessOf(body, signal)),
  ),
  action(searchImages, ({ engine }, { body }, { signal }) => {
    const { term, limit = 25 } = body;
    if (limit >= 1 && limit <= 100) return engine.images.search(term, limit, accessOf(body, signal));
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `the limit ${limit} is not from 1 to 100`,
    });
  }),
];

type Access = { readonly signal: AbortSignal; readonly credentials: CredentialSource | undefined };

function accessOf(
  { login }: { readonly login?: RegistryLogin | undefined },
  signal: AbortSignal,
): Access {
  return { signal, credentials: credentialsOf(login === undefined ? [] : [login]) };
}

/** Credentials that were sent with a request. Each one is only used for its own registry. */
export function credentialsOf(logins: readonly RegistryLogin[]): CredentialSource | undefined {
  if (logins.length === 0) return undefined;
  const secrets = new Map(logins.map((login) => [login.registry, secretsOf(login)]));
  return async (registry) => secrets.get(registry) ?? null;
}

/** For `PreparedDeployment`: the agents of other nodes read them (agent/pull-logins.ts). */
export function storedLogins(logins: readonly RegistryLogin[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    logins.map(({ registry, username, password, identityToken }) => [
      registry,
      Buffer.from(JSON.stringify({ username, password, identityToken })).toString('base64'),
    ]),
  );
}

export function secretsOf({ registry, username, password, identityToken }: RegistryLogin): Credentials {
  if (identityToken !== undefined) return { kind: 'identity', token: new Secret(identityToken) };
  if (username !== undefined && password !== undefined)
    return { kind: 'password', user: username, password: new Secret(password) };
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `the login for ${registry} has neither a name with its password nor an identity token`,
  });
}

type PushEvent = ValueOf<(typeof pushImage)['response']['shape']>;

async function* push(
  engine: Engine,
  reference: string,
  options: Access,
): AsyncGenerator<PushEvent, void, undefined> {
  const queue = new EventQueue<PushEvent>(1000);
  const id = `Image ${reference}`;
  void queue.push({ kind: 'progress', id, status: 'working', text: 'Pushing' });
  const work = engine.images
    .push({
      ...options,
      reference,
      onProgress: (one) => void queue.push(layerEvent(id, one, textOf(one))),
    })
    .then(
      ({ digest, sizeBytes }) => {
        void queue.push({ kind: 'progress', id, status: 'done', text: 'Pushed' });
        void queue.push({ kind: 'pushed', reference, digest, manifestBytes: sizeBytes });
        queue.end();
      },
      (error: unknown) => queue.end(error),
    );
  yield* queue;
  await work;
}

const texts: Readonly<Record<PushProgress['status'], string>> = {
  preparing: 'Preparing',
  compressing: 'Compressing',
  pushing: 'Pushing',
  exists: 'Layer already exists',
  mounted: 'Mounted',
  pushed: 'Pushed',
};

function textOf({ from, status }: PushProgress): string {
  return from === undefined ? texts[status] : `Mounted from ${from}`;
}
