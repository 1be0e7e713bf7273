/** The daemon's hints name commands and flags. Where the page has a control for the same, they name that. */
const wordings: readonly (readonly [RegExp, string])[] = [
  [
    /a backup with `--init` creates the repository/,
    'to create it, tick “Create the repository” when you back up',
  ],
  [/set RESTIC_REPOSITORY, or use --repo.*/, 'fill in “Repository”'],
  [/set RESTIC_PASSWORD_FILE or .*/, 'fill in “Its password”'],
  [/set (RESTIC_CACERT) to/, 'under “Variables of its storage”, set $1 to'],
  [
    /(?:to choose another one with --snapshot: )?restic snapshots --tag \S+/,
    'choose one under “Snapshot”',
  ],
  [
    /leave out --app, --severity and --releases/,
    'leave “Applications” empty, and the other choices as they were',
  ],
  [/give --app once for each/, 'separate the names under “Applications” with commas'],
  [/give the addresses with --to and --from/, 'put the addresses into “To” and “From”'],
  [/set \S+ in the environment or in \.env|^set it(?=, or use a file)/, 'set it in the tab Variables'],
  [/^docs\/api\.md describes every request.*/, 'correct that field'],
  [
    /^variables\..* must be the name of a variable, not (".*")$/,
    'the name $1 may only have letters, digits and _, and no digit first',
  ],
  [
    /ask an admin to run: flotilla permit add \S+_git-preview '?(.*?)'?$/,
    'an admin can add `$1` for the previews in the tab Permits',
  ],
  [
    /ask an admin to run: flotilla permit add \S+ '?(.*?)'?$/,
    'an admin can add `$1` in the tab Permits',
  ],
  [/flotilla login [^\s)]+/, '“Registry login” in the tab Editor, or “Settings” in the tab Repository'],
  [/: --advertise-addr ADDRESS/, ', and put it into “Address”'],
  [/cancel it with `flotilla rm -f \S+`/, 'press “Cancel” on the page Jobs'],
  [/flotilla compose -p \S+ start ([\w.-]+)/, 'press “Start” on the page of $1'],
  [
    /flotilla git update \S+ --file (\S+) --file (\S+)$/,
    'set “Compose files” to “$1, $2” under “Settings”',
  ],
  [
    /^restic \w+: .*no such file or directory Is there a repository at the following location\?/,
    'there is no repository at',
  ],
  [/add --to ADDRESS/, 'fill in “To”'],
  [/add --from ADDRESS/, 'fill in “From”'],
  [/give that with --token-file/, 'put that into “Access token”'],
  [/needs --token-file/, 'needs an access token under “Settings” in the tab Repository'],
  [/choose one with --container/, 'name one under “Container”'],
  [/add --dump or --load/, 'fill in the command, too'],
  [/use --dump/, 'fill in “Command that prints a dump”'],
  [/`flotilla (?:git|job) logs \S+` shows/, 'the output of the run shows'],
  [/`flotilla why \S+` shows/, 'the page of the service shows'],
  [/`flotilla service logs --tail \d+ \S+` shows/, 'the log of the service shows'],
  [/`flotilla logs \S+` shows/, 'the log of the container shows'],
  [/`flotilla backup history \S+` shows/, 'the page Backups shows'],
  [
    /on \S+ `flotilla system df` shows .*/,
    'press “Free up space” on the page Images, or remove unused volumes',
  ],
  [
    /check it with (`flotilla notify test \S+`), or replace it .*/,
    '$1, or add the receiver again with another URL',
  ],
  [/flotilla compose -p \S+ logs --previous$/, 'choose “Replaced containers” in the tab Logs'],
  [/flotilla compose -p \S+ logs$/, 'see the tab Logs'],
  [command('notify rm'), 'press “Remove” on the page Notifications'],
  [command('notify test'), 'press “Test” on the page Notifications'],
  [command('backup run'), 'press “Run” on the page Backups'],
  [command('backup resume'), 'press “Resume” on the page Backups'],
  [command('git sync'), 'press “Deploy again” in the tab Repository'],
  [command('git resume'), 'press “Resume” in the tab Repository'],
  [command('git (?:logs|runs)'), 'see “Output” in the tab Repository'],
  [/store its variables: flotilla env set .*/, 'press “Paste a .env file” in the tab Variables'],
  [command('env set'), 'set it in the tab Variables'],
  [command('compose(?: -p \\S+)? rollback (\\d+)'), 'roll back to revision $1 in the tab History'],
  [command('compose(?: -p \\S+)? rollback'), 'press “Roll back” in the tab History'],
  [/run `flotilla compose up(?: --build)?` again/, 'deploy again'],
  [command('ingress renew'), 'press “Renew” on the page Routes'],
  [
    /`(?:flotilla node demote \S+ && )?flotilla node rm (?:--force )?\S+`/g,
    'press “Remove” on the page Cluster',
  ],
  [command('volume rm'), 'remove that volume on the page Volumes'],
  [command('volume promote'), 'press “Promote” on the page Volumes'],
  [command('(?:system|image) prune'), 'press “Free up space” on the page Images'],
  [command('backup history'), 'see the page Backups'],
  [command('job logs'), 'see “Logs” on the page Jobs'],
  [command('compose -p \\S+ restore'), 'press “Restore” in the tab Backups'],
  [command('notify ls'), 'see the page Notifications'],
  [command('volume ls'), 'see the page Volumes'],
  [command('node ls'), 'see the page Cluster'],
];

/** A command in backquotes, or at the end of a hint, with its arguments. No control does what a flag asks for. */
function command(words: string): RegExp {
  const [name, argument] = [`flotilla (?:${words})`, '(?: (?!--)[^\\s;,`]+)'];
  return new RegExp(`(?:run )?(?:\`${name}${argument}*\`|${name}${argument}{0,2}$)`, 'g');
}

/** The steps that bring back the data of a lost node. */
const rescueSteps: typeof wordings = [
  [/^flotilla service scale (\S+)=(\d+)$/, 'scale $1 to $2'],
  [/^flotilla node demote \S+$/, ''],
  [/^flotilla node rm --force (\S+)$/, 'remove $1 on the page Cluster'],
  [/^flotilla compose -p (\S+) restore$/, 'restore $1 in its tab Backups'],
  [/^flotilla volume (restore|promote) (\S+)$/, '$1 $2 on the page Volumes'],
];

/** Commands that are joined by `&&` stay as they are, unless the page can do all of them. */
function inSteps(chain: string): string {
  const steps = chain.split(' && ').map((one) => reworded(one, rescueSteps));
  return steps.some((one) => one.startsWith('flotilla '))
    ? chain
    : steps.filter(Boolean).join(', then ');
}

function reworded(hint: string, table: typeof wordings): string {
  return table.reduce((text, [pattern, wording]) => text.replace(pattern, wording), hint);
}

export function inPageWords(hint: string): string {
  const [chain = ''] = /flotilla [^`;:]* && [^`;]*$/.exec(hint) ?? [];
  return reworded(hint.slice(0, hint.length - chain.length), wordings) + inSteps(chain);
}
