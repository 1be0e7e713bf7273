import { pickerOf } from '../layout.ts';
import { Model } from './model.ts';
import { type Names, type Traits, usualNames } from './project.ts';
import type { Host, Servers, Shell } from './servers.ts';

/** The first three work on the shop, the `neighbour` on a wiki, and the `admin` in a directory on the server. */
export const roles = ['owner', 'colleague', 'tester', 'neighbour', 'admin'] as const;
export type Role = (typeof roles)[number];

export type Application = {
  readonly name: string;
  readonly host: Host;
  readonly traits: Traits;
  readonly names: Names;
  readonly model: Model;
};

/** Somebody who means one application, and begins each command with `options`. */
export type User = {
  readonly app: Application;
  readonly shell: Shell;
  readonly options: readonly string[];
};

export function castOf(seed: number, names: Names, dirOn: Servers['dirOn']): Record<Role, User> {
  const pick = pickerOf(seed + 2_000_000_000);
  const traitsOf = (more: Partial<Traits>): Traits => ({
    database: pick('pulled', 'built'),
    isWebBuilt: pick(true, false),
    isOnPath: false,
    hasContainerName: false,
    ...more,
  });
  const ofAdded = { ...names, db: usualNames.db, password: usualNames.password };
  const ofShop = traitsOf(pick({}, { database: 'added', isWebBuilt: true }));
  const application = (name: string, host: Host, traits: Traits): Application => ({
    name,
    host,
    traits,
    // The wiki's container has the name of the shop's service.
    names: ofShop.database === 'added' && name !== 'forum' ? ofAdded : names,
    model: new Model(traits),
  });
  const user = (app: Application, login: string, host: Host = 'laptop'): User => {
    const home = `${dirOn(host)}/${login}`;
    const options = app.host === 'staging' ? ['--context', 'staging'] : [];
    return { app, options, shell: { host, home, dir: `${home}/${app.name}` } };
  };
  const shop = application('shop', 'prod', ofShop);
  const wiki = application('wiki', 'prod', traitsOf({ hasContainerName: pick(true, false) }));
  const forum = application('forum', 'prod', traitsOf({ isOnPath: pick(true, false) }));
  return {
    owner: user(shop, 'anna'),
    colleague: user(shop, 'ben'),
    tester: user(application('shop', 'staging', ofShop), 'anna'),
    neighbour: user(wiki, 'anna'),
    admin: user(forum, 'admin', 'prod'),
  };
}
