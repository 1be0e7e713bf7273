import { ofCommands } from './intended/commands.ts';
import { ofDeployments } from './intended/deployments.ts';
import type { Intended } from './intended/rule.ts';
import { ofStacks } from './intended/stacks.ts';

export const intended: readonly Intended[] = [...ofDeployments, ...ofStacks, ...ofCommands];
