import { CalendarPlus, Pencil } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { listClusterVolumes } from '../../../api/app-backups.ts';
import {
  listBackupSchedules,
  type ListedBackupSchedule,
  putBackupSchedule,
  runBackupSchedule,
} from '../../../api/schedules.ts';
import { freeName } from '../../../model/backups/storages.ts';
import { keepUsual } from '../../../model/schedules/backup-settings.ts';
import { type BackupPlan, keepAll } from '../../../model/schedules/schedules.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useApplications } from '../../data/cluster.ts';
import { useQuery } from '../../data/query.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Choice, Field, MoreFields } from '../../parts/fields.tsx';
import { isAnonymous } from '../volumes/volumes.tsx';
import { DumpFields, dumpOf } from './dump-fields.tsx';
import { RehearsalFields, rehearsalOf } from './rehearsal-fields.tsx';
import { repositoryOf, StorageChoice } from './storage-choice.tsx';
import { saveStorage, StorageFields } from './storages.tsx';
import { minuteMs } from '../../../model/schedules/frequency.ts';

/** With `project`, only that application and its volumes are offered. */
type Props = { readonly project?: string | undefined };

type Source = BackupPlan['source'];

export function NewSchedule({ project }: Props): ReactNode {
  const create = async (form: FormData): Promise<void> => {
    const name = fieldOf(form, 'name');
    const [kind = '', subject = ''] = fieldOf(form, 'source').split(' ');
    await client.call(putBackupSchedule, {
      name,
      body: await bodyOf(form, sourceOf(form, kind, subject)),
    });
    if (form.has('runNow')) await client.call(runBackupSchedule, { name });
  };
  return (
    <DialogButton
      className="primary"
      label={
        <>
          <CalendarPlus /> New schedule
        </>
      }
      title="New backup schedule"
      verb="Save"
      onConfirm={(form) => startChange(`Schedule ${fieldOf(form, 'name')}`, create(form))}
    >
      <ScheduleFields project={project} />
    </DialogButton>
  );
}

/** The settings that the form doesn't show are kept. */
export function EditSchedule({
  name,
  plan,
  storage,
}: {
  readonly name: string;
  readonly plan: BackupPlan;
  readonly storage: string | undefined;
}): ReactNode {
  const { source: present } = plan;
  const save = async (form: FormData): Promise<void> => {
    const source: Source =
      present.kind === 'store'
        ? { kind: 'store', dir: fieldOf(form, 'dir') }
        : sourceOf(form, present.kind, 'name' in present ? present.name : '');
    const chosen = await bodyOf(form, source);
    // A schedule may have newer keys than its storage, so it only gets those of another one.
    const body = chosen.storage === storage ? { plan: chosen.plan } : chosen;
    const isSlowed = plan.everyMs !== undefined && chosen.plan.everyMs === undefined;
    const reset = [...emptied(source), ...(isSlowed ? ['every'] : [])];
    await client.call(putBackupSchedule, { name, update: true, reset, body });
  };
  return (
    <DialogButton
      className="quiet"
      label={<Pencil />}
      name={`Edit schedule ${name}`}
      title={`Edit schedule ${name}`}
      verb="Save"
      onConfirm={(form) => startChange(`Change ${name}`, save(form))}
    >
      <TimeFields plan={plan} />
      {present.kind === 'application' && <IntervalField everyMs={plan.everyMs} />}
      {present.kind === 'application' && <RehearsalFields present={present.rehearsal} />}
      {present.kind === 'volume' && <DumpFields verb="print" present={present} />}
      {present.kind === 'store' ? (
        <Field label="Directory" name="dir" defaultValue={present.dir} required />
      ) : (
        <StorageChoice present={storage} newStorage={<StorageFields />} />
      )}
    </DialogButton>
  );
}

function useAllSchedules(): readonly ListedBackupSchedule[] | undefined {
  return useQuery(listBackupSchedules, {}, { kinds: ['record'] }).data;
}

/** All applications share these names, so a second `nightly` would end the backups of the first. */
function NameField({ project }: Props): ReactNode {
  const [typed, setName] = useState<string | null>(null);
  const all = useAllSchedules() ?? [];
  const name = typed ?? freeName(project === undefined ? 'nightly' : `${project}-nightly`, all);
  const taken = all.find((one) => one.name === name);
  return (
    <Field
      label="Name"
      name="name"
      value={name}
      about={
        taken && `${name} already backs up the ${taken.source}. To change it, press Edit in its row.`
      }
      onChange={(event) => setName(event.target.value)}
      // No text matches this pattern.
      pattern={taken && '(?!)'}
      title={taken && 'Choose a name that no schedule has'}
      required
    />
  );
}

/** Asks what to back up and where to. All other fields have defaults, and are folded away. */
function ScheduleFields({ project }: Props): ReactNode {
  const [chosen, choose] = useState<string | null>(null);
  const all = useApplications().data?.map((one) => one.name);
  const volumes = (useQuery(listClusterVolumes, {}, { kinds: ['volume'] }).data ?? [])
    .filter((one) => !isAnonymous(one) && (project === undefined || one.projectName === project))
    .map((one) => one.name);
  // The first choice must not change after it was shown.
  if (all === undefined) return null;
  const applications = project === undefined ? all : [project];
  const kind = chosen?.split(' ')[0] ?? (applications.length > 0 ? 'application' : 'store');
  const group = (label: string, of: string, names: readonly string[]): ReactNode =>
    names.length > 0 && (
      <optgroup label={label}>
        {[...new Set(names)].map((name) => (
          <option key={name} value={`${of} ${name}`}>
            {name}
          </option>
        ))}
      </optgroup>
    );
  return (
    <>
      <label>
        What to back up
        <select name="source" onChange={(event) => choose(event.target.value)}>
          {group('A whole application', 'application', applications)}
          {project === undefined && <option value="store">The state of the cluster</option>}
          {group('One volume', 'volume', volumes)}
        </select>
      </label>
      <StorageChoice newStorage={<StorageFields />} />
      <MoreFields title="Time and other settings (by default, now and each night at 03:00)">
        <NameField project={project} />
        <TimeFields />
        {kind === 'application' && <IntervalField />}
        {kind === 'application' && <RehearsalFields present={{}} />}
        {kind === 'volume' && <DumpFields verb="print" />}
        <Choice name="runNow" defaultChecked>
          Make the first backup now
        </Choice>
      </MoreFields>
    </>
  );
}

function TimeFields({ plan }: { readonly plan?: BackupPlan }): ReactNode {
  const timezone =
    plan === undefined ? new Intl.DateTimeFormat().resolvedOptions().timeZone : (plan.timezone ?? 'UTC');
  const [keepsAll, setKeepsAll] = useState(plan?.keep === keepAll);
  return (
    <>
      <div className="pair">
        <Field
          label="When"
          name="cron"
          defaultValue={plan?.cron ?? '0 3 * * *'}
          about="As for cron."
          required
        />
        <Field
          label="Time zone"
          name="timezone"
          defaultValue={timezone}
          about="Such as Europe/Paris."
          required
        />
      </div>
      {!keepsAll && (
        <Field
          label="Backups to keep"
          name="keep"
          type="number"
          min={1}
          defaultValue={plan === undefined || plan.keep === keepAll ? keepUsual : plan.keep}
          about="The next run removes older ones."
          required
        />
      )}
      <Choice checked={keepsAll} onChange={(event) => setKeepsAll(event.target.checked)}>
        Never remove a backup
      </Choice>
    </>
  );
}

function IntervalField({ everyMs }: { readonly everyMs?: number | undefined }): ReactNode {
  return (
    <Field
      label="Minutes between backups"
      name="every"
      type="number"
      min={1}
      max={60}
      defaultValue={everyMs === undefined ? '' : everyMs / minuteMs}
      about="Optional. The settings above then apply to one daily backup with its checks."
    />
  );
}

/** Stores a new storage first. */
async function bodyOf(form: FormData, source: Source) {
  const everyMs = Number(form.get('every')) * minuteMs;
  const plan: BackupPlan = {
    ...(everyMs > 0 && { everyMs }),
    cron: fieldOf(form, 'cron'),
    timezone: fieldOf(form, 'timezone').trim(),
    keep: form.has('keep') ? Number(fieldOf(form, 'keep')) : keepAll,
    source,
  };
  const storage = form.has('storageName') ? await saveStorage(form) : repositoryOf(form).storage;
  return { plan, ...(storage !== undefined && { storage }) };
}

function sourceOf(form: FormData, kind: string, name: string): Source {
  const repository = {};
  if (kind === 'volume') return { kind, name, repository, ...dumpOf(form) };
  if (kind === 'application') return { kind, name, repository, ...rehearsalOf(form) };
  return { kind: 'store-snapshot', repository };
}

/** The settings that the form shows, and has no value for. */
function emptied(source: Source): string[] {
  if (source.kind === 'volume')
    return [
      ...(source.command === undefined ? ['dump'] : []),
      ...(source.container === undefined ? ['container'] : []),
    ];
  if (source.kind !== 'application') return [];
  if (source.rehearsal === undefined) return ['rehearse'];
  return source.rehearsal.check === undefined ? ['check'] : [];
}
