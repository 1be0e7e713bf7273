import { humanDuration, humanSize } from '../../../base/units.ts';
import { placeText, type WrittenPlace } from '../locations/written-places.ts';
import type { ComparedChange, Harm } from './change.ts';
import { type DataSwitch, dataSwitchesOf } from './data-switches.ts';
import { isPreparedByStep } from './own-steps.ts';
import { contentOf } from './place-content.ts';
import { mountAt, mountPathOf, sparingMount, sparingService } from './sparing.ts';

type Verdict = 'keep service' | 'keep mount' | 'warn' | 'refuse';

/** Finds the services that would leave newer data behind. */
export function hiddenData(change: ComparedChange): Harm[] {
  if (change.uses.size + change.spared.length === 0) return [];
  return dataSwitchesOf(change)
    .filter((one) => hidesNewerData(change, one))
    .flatMap((one) => harmOf(change, one) ?? []);
}

function hidesNewerData({ uses, spared, isRollbackOf }: ComparedChange, one: DataSwitch): boolean {
  const { service, from, to, sinceMs, isRestored, isDeclined } = one;
  const path = `services.${service.name}`;
  if (isDeclined || spared.includes(path)) return true;
  if (!isRollbackOf(path) && !uses.has(to?.source ?? '')) return false;
  const writtenMs = uses.get(from.source)?.writtenMs ?? null;
  // Whoever has written to the former place last has prepared it for this return.
  const formerMs = uses.get(to?.source ?? '')?.writtenMs ?? 0;
  return writtenMs !== null && (isRestored || writtenMs > Math.max(sinceMs, formerMs));
}

function verdictOf(change: ComparedChange, one: DataSwitch): Verdict {
  const { view, deployment, intent, spared } = change;
  const { service, from, to, isDeclined, undoesRestore } = one;
  // Version 0.7.0 has also spared services that are no databases.
  if (intent === 'settings' && spared.includes(`services.${service.name}`)) return 'keep service';
  const content = contentOf(change, service, from);
  if (to === null) return content === 'database' || content === 'cache' ? 'keep service' : 'warn';
  if (content === 'cache' || content === 'disposable') return 'warn';
  if (content === 'files') {
    if (intent === 'code rollback' || isDeclined) return 'keep mount';
    return undoesRestore ? 'refuse' : 'warn';
  }
  if (isPreparedByStep(view, deployment, { name: to.serviceName, places: [from, to] })) return 'warn';
  // The other services would follow a renamed database to its old files.
  return intent === 'code rollback' && to.serviceName === service.name ? 'keep service' : 'refuse';
}

/** null: there is nothing to say, because another service or another check has that place. */
function harmOf(change: ComparedChange, one: DataSwitch): Harm | null {
  const { service, from, to, formerNumber } = one;
  const { name, projectName } = service;
  const anyway = `flotilla compose -p ${projectName} rollback ${formerNumber}`;
  const hidden = `hides the data in ${described(change, from)}`;
  const harm = {
    code: 'CLUSTER_DATA_HIDDEN',
    path: `services.${name}`,
    message:
      to === null
        ? `removing service ${name} ${hidden}`
        : `returning service ${name} to ${described(change, to)} ${hidden}`,
    hint: `to go back anyway, without that data: ${anyway}`,
  } as const;
  const verdict = verdictOf(change, one);
  if (verdict === 'keep service') return { ...harm, spare: sparingService(change.view, service) };
  if (verdict === 'keep mount') {
    // A mount from `volumes_from` is kept by the service that lends it.
    const mount = mountAt(service.spec, from.target);
    if (mount === undefined) return null;
    const spare = sparingMount(change, { service, mount, formerTarget: to?.target ?? from.target });
    return { ...harm, path: mountPathOf(service, from.target), spare };
  }
  if (verdict === 'warn') {
    // changed-paths.ts warns of a switch between two paths.
    if (from.isLocalPath && to?.isLocalPath === true) return null;
    return { ...harm, hint: 'that data is not deleted: mount it again to use it', isAllowed: true };
  }
  return change.intent === 'code rollback' ? harm : { ...harm, hint: keepHint(from, anyway) };
}

/** The hint of a deployment that is refused because it hides a place. The command `anyway` gives that place up. */
export function keepHint(place: WrittenPlace, anyway: string): string {
  return (
    `keep ${placeText(place)} in the compose file or the override file. ` +
    `To go back anyway, without that data, run this before you deploy: ${anyway}`
  );
}

/** Names a place, with its size and its last write if they are known. */
function described({ uses, facts }: ComparedChange, place: WrittenPlace): string {
  const use = uses.get(place.source);
  if (use === undefined) return placeText(place);
  if (use.writtenMs === null) return `${placeText(place)} (empty)`;
  const age = humanDuration((facts.askedMs - use.writtenMs) / 1000).toLowerCase();
  return `${placeText(place)} (${humanSize(use.sizeBytes)}, last written ${age} ago)`;
}
