import type { ComparedChange, Harm } from './change.ts';
import { type LoginChange, loginChangesOf } from './login-changes.ts';
import { commandToStoreAgain } from './logins.ts';

/** Finds the new logins that a database has rejected. `spared`: the parts that stay as they are. */
export function lockouts(change: ComparedChange, spared: readonly string[]): Harm[] {
  const rejected = change.facts.rejectedLogins;
  return loginChangesOf(change).flatMap((one): Harm | Harm[] => {
    const { key, service, after, clients, keepsFiles } = one;
    const path = `services.${service.name}`;
    if (!rejected.includes(key) || !(spared.includes(path) || keepsFiles))
      return brokenUrls(change, one);
    const login =
      after.database === ''
        ? `the new password of the user ${after.user}`
        : `the login of ${after.user} to ${after.database}`;
    const harm = { code: 'CLUSTER_LOCKED_OUT', path } as const;
    if (one.hasSetup)
      return {
        ...harm,
        message: `the database ${service.name} doesn't accept ${login} yet`,
        hint: 'a step of this deployment has to make that change in the database',
        isAllowed: true,
      };
    return {
      ...harm,
      message:
        `the database ${service.name} rejects ${login}, which locks out ` +
        `${clients.join(', ')}: a database only reads its variables when it is created`,
      hint: `first make that change in the database, or ${wayBack(change, one)}`,
    };
  });
}

/** Finds a new password that contains /, ? or #, and is unescaped in a URL. */
function brokenUrls({ next }: ComparedChange, { service, before, after, clients }: LoginChange): Harm[] {
  const isBroken = (url: string | null): boolean =>
    url?.includes('://') === true && url.includes(`:${after.password}@`);
  const names = clients.filter((name) =>
    Object.values(next.get(name)?.environment ?? {}).some(isBroken),
  );
  if (before.password === after.password || !/[/?#]/.test(after.password) || names.length === 0)
    return [];
  return [
    {
      code: 'CLUSTER_LOCKED_OUT',
      path: `services.${service.name}`,
      message:
        `the new password of ${service.name} contains /, ? or #, ` +
        `so most clients can't read the URL that ${names.join(' and ')} would get`,
      hint: 'choose a password of letters and digits, in the database and in the variable',
      // The database may already have this password, and some clients accept such a URL.
      isAllowed: true,
    },
  ];
}

function wayBack({ view, deployment, history }: ComparedChange, { before }: LoginChange): string {
  const wanted = { password: before.password, stored: deployment.loadedFrom?.stored ?? {} };
  const command = history.map((one) => commandToStoreAgain(view, one, wanted)).find(Boolean);
  return command == null ? 'keep the present one' : `put the stored value back: ${command}`;
}
