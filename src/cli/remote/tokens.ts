import { dirname } from 'node:path';
import { isRecord, textIn } from '../../base/record.ts';
import { makeDirSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import type { CliContext } from '../context.ts';
import { readJson } from '../docker-config.ts';
import { findContext, ownFileOf } from './contexts.ts';

type Env = CliContext['env'];

/** The access token of a context. It is stored with its address, because Docker can give the name to another server. */
export function tokenOf(env: Env, name: string): string | null {
  const stored = readJson(ownFileOf(env, 'tokens', name));
  const isCurrent = isRecord(stored) && textIn(stored, 'host') === findContext(env, name)?.host;
  return isCurrent ? textIn(stored, 'token') || null : null;
}

/** Stores the token of an existing context, so that only this user can read it. null removes it. */
export function storeToken(env: Env, name: string, token: string | null): void {
  const path = ownFileOf(env, 'tokens', name);
  if (token === null) return removeTreeSync(path);
  makeDirSync(dirname(path), 0o700);
  replaceFileSync(path, JSON.stringify({ host: findContext(env, name)?.host, token }), 0o600);
}
