import { AppError } from '../../../base/app-error.ts';
import {
  anything,
  listOf,
  nullable,
  object,
  oneOf,
  optional,
  parseStrict,
  problemsText,
  text,
  textLike,
  integerFrom,
} from '../../../base/shape.ts';
import type { ValueOf } from '../../../base/shape.ts';
import type { SeccompCondition, SeccompProfile, SeccompRule } from './profile.ts';
import { limitedJson } from '../../../base/json-limits.ts';

/**
 * Reads a seccomp profile in Docker's JSON format.
 * Errors: ENGINE_SECCOMP_PROFILE with all problems. Unknown keys are errors, because they could be
 * restrictions.
 */
export function parseSeccompProfile(json: string): SeccompProfile {
  let document: unknown;
  try {
    document = JSON.parse(limitedJson(json, 'the seccomp profile'));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw invalid(`is not JSON: ${error.message}`);
  }
  const parsed = parseStrict(profileShape, document, 'profile');
  if (parsed.kind === 'refused') throw invalid(`is invalid: ${problemsText(parsed.problems)}`);
  const profile = parsed.value;
  if ((profile.flags ?? []).length > 0) throw invalid('is invalid: profile.flags is not supported');
  const architectures = profile.architectures ?? [];
  return {
    defaultAction: profile.defaultAction,
    ...(profile.defaultErrnoRet === undefined ? {} : { defaultErrnoRet: profile.defaultErrnoRet }),
    ...(architectures.length === 0 ? {} : { architectures }),
    rules: profile.syscalls.map(ruleOf),
  };
}

const count = integerFrom(0, Number.MAX_SAFE_INTEGER);
const action = oneOf(
  'SCMP_ACT_KILL',
  'SCMP_ACT_KILL_PROCESS',
  'SCMP_ACT_KILL_THREAD',
  'SCMP_ACT_TRAP',
  'SCMP_ACT_ERRNO',
  'SCMP_ACT_TRACE',
  'SCMP_ACT_ALLOW',
  'SCMP_ACT_LOG',
);

const conditionShape = object({
  caps: optional(listOf(text)),
  arches: optional(listOf(text)),
  minKernel: optional(textLike('a kernel version such as 4.8', /^$|^\d+\.\d+/)),
});

const ruleShape = object({
  name: optional(text),
  names: optional(listOf(text)),
  action,
  errnoRet: optional(count),
  errno: optional(anything),
  args: optional(
    nullable(
      listOf(
        object({
          index: count,
          value: count,
          valueTwo: optional(count),
          op: oneOf(
            'SCMP_CMP_NE',
            'SCMP_CMP_LT',
            'SCMP_CMP_LE',
            'SCMP_CMP_EQ',
            'SCMP_CMP_GE',
            'SCMP_CMP_GT',
            'SCMP_CMP_MASKED_EQ',
          ),
        }),
      ),
    ),
  ),
  comment: optional(anything),
  includes: optional(conditionShape),
  excludes: optional(conditionShape),
});

const profileShape = object({
  defaultAction: action,
  defaultErrnoRet: optional(count),
  architectures: optional(nullable(listOf(text))),
  archMap: optional(anything),
  syscalls: listOf(ruleShape),
  comment: optional(anything),
  flags: optional(nullable(listOf(text))),
});

function ruleOf(rule: ValueOf<typeof ruleShape>, index: number): SeccompRule {
  const names = [
    ...(rule.name === undefined || rule.name === '' ? [] : [rule.name]),
    ...(rule.names ?? []),
  ];
  if (names.length === 0) throw invalid(`is invalid: profile.syscalls[${index}] has no system calls`);
  const args = (rule.args ?? []).map((arg) => ({ ...arg, valueTwo: arg.valueTwo ?? 0 }));
  return {
    names,
    action: rule.action,
    ...(rule.errnoRet === undefined ? {} : { errnoRet: rule.errnoRet }),
    ...(args.length === 0 ? {} : { args }),
    ...(rule.includes === undefined ? {} : { includes: conditionOf(rule.includes) }),
    ...(rule.excludes === undefined ? {} : { excludes: conditionOf(rule.excludes) }),
  };
}

function conditionOf(condition: ValueOf<typeof conditionShape>): SeccompCondition {
  const [major, minor] = (condition.minKernel ?? '').split('.').map((part) => Number.parseInt(part, 10));
  return {
    ...(condition.caps === undefined ? {} : { caps: condition.caps }),
    ...(condition.arches === undefined ? {} : { arches: condition.arches }),
    ...(major === undefined || minor === undefined ? {} : { minKernel: { major, minor } }),
  };
}

function invalid(why: string): AppError {
  return new AppError({ code: 'ENGINE_SECCOMP_PROFILE', message: `the seccomp profile ${why}` });
}
