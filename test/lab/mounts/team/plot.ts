import { parseDocument } from 'yaml';
import { pickerOf } from '../layout.ts';
import { type Role, roles, type User } from './cast.ts';
import * as database from './database-steps.ts';
import * as everyday from './everyday-steps.ts';
import * as mishap from './mishap-steps.ts';
import * as returns from './return-steps.ts';
import type { TeamStory } from './story.ts';

type Step = {
  readonly take: (story: TeamStory, user: User) => Promise<unknown>;
  /** Unless all of these hold, the step is left out. */
  readonly needs?: readonly ((user: User, story: TeamStory) => boolean)[];
  /** The user has changed neither a file nor a setting. */
  readonly isUnchanged?: boolean;
  /** The user means an application that doesn't exist yet. */
  readonly meansAnother?: boolean;
};

const isOnLaptop = (user: User): boolean => !everyday.isOnServer(user);
const isAdded = ({ app }: User): boolean => app.traits.database === 'added';
const isOwn = (user: User): boolean => !isAdded(user);
const canApply = ({ app }: User): boolean => app.model.isApplyHarmless;
const canDeploy = ({ app }: User): boolean => app.model.isDeployHarmless;
const twice = { deploy: { replicas: 2 } };

const ordinary: Readonly<Record<string, Step>> = {
  deploy: { take: everyday.deploy, isUnchanged: true },
  apply: { take: everyday.apply, isUnchanged: true },
  edit: { take: (story, user) => everyday.deploy(story, user, { version: story.word('v') }) },
  'edit-file': { take: (story, user) => everyday.deploy(story, user, { mounted: story.word('m') }) },
  rollback: { take: everyday.rollBack },
  key: { take: everyday.newKey },
  variable: { take: everyday.requireVariable, needs: [isOnLaptop, canDeploy] },
  domain: { take: everyday.addDomain, needs: [canApply] },
  override: {
    take: (story, user) =>
      everyday.editOverride(story, user, (text) => {
        const file = parseDocument(text);
        file.setIn(['services', user.app.names.web, 'labels', 'note'], story.word('note'));
        return file.toString();
      }),
    needs: [canApply],
  },
  hint: { take: everyday.followHint, needs: [canApply] },
  'named-file': { take: everyday.deployNamedFile, needs: [isOnLaptop, canDeploy], meansAnother: true },
  namesake: { take: everyday.deployNamesake, needs: [isOnLaptop], meansAnother: true },
  exec: { take: database.insertRow },
  password: { take: database.changePassword, needs: [canApply] },
  'wrong-password': { take: database.storeWrongPassword, needs: [canApply] },
  upgrade: { take: (story, user) => database.moveRows(story, user, { major: 18 }), needs: [canApply] },
  'new-volume': {
    take: (story, user) => database.moveRows(story, user, { version: story.word('v') }),
    needs: [canApply],
  },
  mistype: { take: database.mistypeVolume, needs: [isOwn, canDeploy] },
  sidecars: {
    take: (story, user) => everyday.deploy(story, user, { hasSidecars: true }),
    needs: [isOwn],
  },
  replicas: { take: (story, user) => database.tryKeys(story, user, twice), needs: [isOwn] },
  clash: {
    take: (story, user) => database.tryKeys(story, user, { image: 'busybox:latest', ...twice }),
    needs: [isAdded],
  },
  twin: { take: database.startTwin, needs: [everyday.isOnServer, canDeploy], meansAnother: true },
  backup: { take: database.backUp, needs: [canApply, ({ app }) => app.host === 'prod'] },
  restore: { take: database.restore, needs: [({ app }) => app.model.backup !== undefined] },
};

const hasFiles = (_: User, story: TeamStory): boolean => story.servers.freeBytes !== undefined;
/** The story's only application is on this server, and the backup of the store has its schedule. */
const canRecover = ({ app }: User, story: TeamStory): boolean =>
  app.model.hasStoreBackup &&
  Object.values(story.cast).every((one) => one.app === app || !one.app.model.isDeployed);
const recoveries = ([undefined, 'PAY_KEY', 'NOTE'] as const).map((variable): [string, Step] => [
  variable === undefined ? 'recover' : `recover-with-${variable}`,
  { take: (story, user) => returns.recover(story, user, variable), needs: [isOnLaptop, canRecover] },
]);
const crashes = [10, 50, 150, 300, 600, 1_000, 2_000, 4_000].flatMap((afterMs) =>
  ['kill', 'cut'].map((verb): [string, Step] => [
    `${verb}-${afterMs}`,
    {
      take: async (story) => (story.crash = { afterMs, isPowerCut: verb === 'cut' }),
      isUnchanged: true,
    },
  ]),
);

export const steps: Readonly<Record<string, Step>> = {
  ...ordinary,
  junk: { take: mishap.leaveJunk, needs: [hasFiles, canDeploy] },
  upload: { take: mishap.leaveUpload, needs: [hasFiles, canDeploy] },
  'add-volume': { take: mishap.addVolume, needs: [canApply] },
  ...Object.fromEntries(crashes),
  account: {
    take: database.changeAccount,
    // No check can know of a user that a restored database lacks.
    needs: [
      canApply,
      ({ app: { model } }) => model.secondPassword !== undefined || model.backup === undefined,
    ],
  },
  'store-backup': {
    take: returns.backUpStore,
    needs: [canApply, ({ app }) => app.model.backup !== undefined],
  },
  ...Object.fromEntries(recoveries),
  'down-and-restore': {
    take: async (story, user) => {
      const context = isOnLaptop(user) ? ['--context', user.app.host] : [];
      await story.typeExactly(user, [...context, 'compose', '-p', user.app.name, 'down']);
      await database.restore(story, user);
    },
    needs: [({ app }) => app.model.backup !== undefined],
  },
  'step-after': { take: returns.stepAfter },
};

/** A step and who takes it, as `edit@owner`. */
export type Turn = `${string}@${Role}`;

export const allTurns: readonly Turn[] = Object.keys(steps).flatMap((name) =>
  roles.map((role): Turn => `${name}@${role}`),
);

/** A story keeps to a few kinds of steps, and mostly to one user, so that its steps meet each other. */
export function plotOf(seed: number): Turn[] {
  const pick = pickerOf(seed);
  const [main, second] = [pick<Role>('owner', 'owner', 'admin', ...roles), pick(...roles)];
  const wayBack = pick('rollback', 'restore');
  const kinds = [wayBack, 'edit', ...Array.from({ length: 4 }, () => pick(...Object.keys(ordinary)))];
  return [
    `deploy@${second}`,
    `${wayBack === 'restore' ? 'backup' : 'edit'}@${main}`,
    ...Array.from({ length: 5 }, (): Turn => `${pick(...kinds)}@${pick(main, main, main, second)}`),
    `${wayBack}@${main}`,
    `${pick('deploy', 'deploy', 'apply', 'hint')}@${main}`,
  ];
}

/** A story in which settings change between backups, and an ordinary step follows each return to an earlier state. */
export function returnsOf(seed: number): Turn[] {
  const pick = pickerOf(seed);
  const role = pick<Role>('owner', 'owner', 'owner', 'neighbour', 'admin');
  const kinds = [
    'edit',
    'edit',
    'edit-file',
    'key',
    'domain',
    'add-volume',
    'add-volume',
    'account',
    'account',
    'password',
    'upgrade',
  ];
  const changes = (length: number): string[] =>
    Array.from({ length }, () => pick(...kinds)).flatMap((one) =>
      one === 'upgrade' ? [one, 'step-after'] : one,
    );
  const [older, newer] = pick(
    ['store-backup', 'backup'],
    ['store-backup', 'backup'],
    ['backup', 'store-backup'],
  );
  const recovery = [older, ...changes(3), newer, ...changes(pick(0, 1)), pick(...recoveries)[0]];
  const restore = [...changes(4), pick('restore', 'restore', 'down-and-restore')];
  const way = role === 'admin' ? restore : pick(restore, recovery);
  const after = pick(['step-after', 'rollback'], ['rollback']);
  const names = ['deploy', 'account', ...changes(1), 'backup', ...way, ...after, 'step-after'];
  return names.map((name): Turn => `${name}@${role}`);
}

/** A story in which no row is at risk, and most commands meet a crash. */
export function mishapsOf(seed: number): Turn[] {
  const pick = pickerOf(seed);
  const role = pick<Role>('owner', 'owner', 'admin', 'neighbour');
  const kinds = [
    'edit',
    'edit-file',
    'key',
    'domain',
    'override',
    'add-volume',
    'add-volume',
    'junk',
    'upload',
  ];
  const any = (): string => pick(...kinds, 'rollback', 'backup', 'restore', 'restore');
  const names = Array.from({ length: 5 }, () => [pick(...crashes)[0], any()].slice(pick(0, 0, 0, 1)));
  return ['deploy', 'backup', ...names.flat(), 'edit', 'rollback'].map(
    (name): Turn => `${name}@${role}`,
  );
}
