import type { VerifiedImage } from '../../api/image-policies.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../../cluster/state/records.ts';
import {
  imagePolicies,
  type ImagePolicy,
  matchesRepository,
  parsePattern,
  type ScanException,
} from '../../model/supply-chain/image-policy.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { checkVulnerabilityId } from '../scans/scan-running.ts';
import { scannerOf } from '../scans/scanner.ts';
import { exceptionKey, scanExceptions, verifiedImages } from './records.ts';

const policiesMax = 200;
const signersMax = 20;
const exceptionsMax = 1_000;
const exceptionMsMax = 366 * 86_400_000;
const reasonLengthMax = 500;
/** Beyond this, the results that were written longest ago are forgotten. */
const verifiedImagesMax = 2_000;

export async function setPolicy(
  context: ManagerContext,
  given: ImagePolicy,
  { warn }: Pick<Caller, 'warn'>,
): Promise<ImagePolicy> {
  const pattern = patternOf(given.pattern);
  const { signers, scan } = given;
  if (signers === undefined && scan === undefined) throw badRequest('a policy needs signers or a scan');
  if ((signers?.length ?? 0) > signersMax) throw tooMany('signers in a policy', signersMax);
  for (const signer of signers ?? []) (await import('../../signing/verify.ts')).checkSigner(signer);
  try {
    if (scan !== undefined && scan.failOn !== 'none')
      for (const name of ['syft', 'grype'] as const) scannerOf(context).program(name);
  } catch (error) {
    if (!isAppError(error, 'ENGINE_PROGRAM_MISSING')) throw error;
    warn(`${error.code}: ${error.message}, so these images can't be deployed yet; ${error.hint}`);
  }
  return context.records.write((view) => {
    const had = recordOf(view, imagePolicies, pattern)?.value;
    if (had === undefined && recordsOf(view, imagePolicies).length >= policiesMax)
      throw tooMany('policies', policiesMax);
    const result = { ...had, pattern, ...(signers && { signers }), ...(scan && { scan }) };
    return { changes: [putRecord(imagePolicies, pattern, result)], result };
  });
}

export async function removePolicy({ records }: ManagerContext, given: string): Promise<null> {
  const pattern = patternOf(given);
  return records.write((view) => {
    if (recordOf(view, imagePolicies, pattern) === null) throw notFound(`no policy for ${pattern}`);
    const verified = recordsOf(view, verifiedImages)
      .filter((one) => matchesRepository(pattern, one.value.repository))
      .map((one) => removeRecord(verifiedImages, one.key));
    return { changes: [removeRecord(imagePolicies, pattern), ...verified], result: null };
  });
}

/** Expired exceptions stay in the list, which explains a refusal, until their room is needed. */
export async function allow(
  { records, clock }: ManagerContext,
  given: ScanException,
): Promise<ScanException> {
  const result = { ...given, pattern: patternOf(given.pattern) };
  const nowMs = clock.nowMs();
  checkVulnerabilityId(given.id);
  if (given.untilMs <= nowMs || given.untilMs > nowMs + exceptionMsMax)
    throw badRequest('an exception must expire in the future, and within a year');
  if (given.reason.length > reasonLengthMax) throw tooMany('characters in a reason', reasonLengthMax);
  return records.write((view) => {
    const key = exceptionKey(result);
    const others = recordsOf(view, scanExceptions).filter((one) => one.key !== key);
    const isFull = others.length >= exceptionsMax;
    const expired = isFull ? others.filter((one) => one.value.untilMs <= nowMs) : [];
    if (isFull && expired.length === 0) throw tooMany('exceptions', exceptionsMax);
    const removals = expired.map((one) => removeRecord(scanExceptions, one.key));
    return { changes: [...removals, putRecord(scanExceptions, key, result)], result };
  });
}

export async function disallow(
  { records }: ManagerContext,
  given: Pick<ScanException, 'id' | 'pattern'>,
): Promise<null> {
  const pattern = patternOf(given.pattern);
  const key = exceptionKey({ id: given.id, pattern });
  return records.write((view) => {
    if (recordOf(view, scanExceptions, key) === null)
      throw notFound(`no exception for ${given.id} in ${pattern}`);
    return { changes: [removeRecord(scanExceptions, key)], result: null };
  });
}

export async function noteVerified({ records }: ManagerContext, image: VerifiedImage): Promise<null> {
  const key = `${image.repository}@${image.digest}`;
  return records.write((view) => {
    const oldest = recordsOf(view, verifiedImages)
      .filter((one) => one.key !== key)
      .sort((a, b) => b.updatedMs - a.updatedMs)
      .slice(verifiedImagesMax - 1)
      .map((one) => removeRecord(verifiedImages, one.key));
    return { changes: [...oldest, putRecord(verifiedImages, key, image)], result: null };
  });
}

function patternOf(given: string): string {
  const pattern = parsePattern(given);
  if (pattern.ok) return pattern.value;
  throw badRequest(pattern.message);
}

function tooMany(what: string, max: number): AppError {
  return new AppError({ code: 'BASE_LIMIT', message: `there can be at most ${max} ${what}` });
}

function notFound(what: string): AppError {
  return new AppError({
    code: 'DAEMON_POLICY_NOT_FOUND',
    message: `there is ${what}`,
    hint: 'flotilla image policy ls',
  });
}
