import { text, textList } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { readEnvFile } from '../env-file.ts';
import { execIn } from '../exec-session.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { collectText } from '../filters.ts';
import { declareIgnored } from '../refuse-flags.ts';
import { withApplication } from '../application/application.ts';
import { applicationOfServices } from '../application/or-service.ts';

export const execCommand: Definition = defineCommand('exec', runExec, (command) =>
  declareIgnored(withApplication(command), {
    'detach-keys <keys>': 'no keys detach from `exec`: all reach the program',
  })
    .description('Execute a command in a running container')
    .passThroughOptions()
    .argument(
      '<container>',
      'A container, or a service of the application, which needs neither -i nor -t',
    )
    .argument('<command...>')
    .option('-d, --detach', 'Detached mode: run command in the background')
    .option('-e, --env <key=value>', 'Set environment variables', collectText)
    .option('--env-file <file>', 'Read in a file of environment variables', collectText)
    .option('-i, --interactive', 'Keep STDIN open even if not attached')
    .option('--privileged', 'Give extended privileges to the command')
    .option('-t, --tty', 'Allocate a pseudo-TTY')
    .option('-u, --user <user>', 'Username or UID (format: "<name|uid>[:<group|gid>]")')
    .option('-w, --workdir <dir>', 'Working directory inside the container'),
);

async function runExec({ args: words, options }: Parsed, context: CliContext): Promise<void> {
  const [name = '', ...argv] = words;
  const env = [
    ...textList(options['envFile']).flatMap((path) => readEnvFile(path, context.cwd)),
    ...textList(options['env']),
  ];
  const projectName = await applicationOfServices(context, [name], options);
  if (projectName !== null)
    return (await import('../compose/exec.ts')).exec(context, { projectName }, name, argv, {
      ...options,
      env,
    });
  const client = await context.daemon();
  await execIn({
    client,
    context,
    containerId: name,
    argv,
    isTty: options['tty'] === true,
    isInteractive: options['interactive'] === true,
    isDetached: options['detach'] === true,
    environment: env,
    user: text(options['user']),
    workingDir: text(options['workdir']),
    isPrivileged: options['privileged'] === true,
  });
}
