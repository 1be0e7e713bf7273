import { execInContainer } from '../api/containers.ts';
import type { ApiClient, CliContext } from './context.ts';
import { variablesOf } from './env-file.ts';
import { runStreams } from './stream-session.ts';
import { refuseOnWindows } from '../os/desktop/windows.ts';

export type ExecCall = {
  readonly client: ApiClient;
  readonly context: CliContext;
  readonly containerId: string;
  readonly argv: readonly string[];
  readonly isTty: boolean;
  readonly isInteractive: boolean;
  readonly isDetached: boolean;
  /** `NAME=value`, or `NAME` to pass the variable from the environment. */
  readonly environment: readonly string[];
  readonly user: string | null;
  readonly workingDir: string | null;
  readonly isPrivileged: boolean;
};

/** Runs a command in a container with the user's terminal or pipes, and exits with its exit code. */
export async function execIn(call: ExecCall): Promise<void> {
  const { context } = call;
  const body = {
    argv: call.argv,
    tty: call.isTty,
    stdin: call.isInteractive && !call.isDetached,
    environment: variablesOf(call.environment, call.context.env),
    user: call.user,
    workingDir: call.workingDir,
    privileged: call.isPrivileged,
    detach: call.isDetached,
  };
  if (call.isTty && body.stdin) refuseOnWindows('a terminal in a container');
  const connection = await call.client.connect(execInContainer, { name: call.containerId, body });
  const { isTty } = call;
  throw await runStreams({ context, connection, isTty, isInteractive: body.stdin });
}
