import { Bell, Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import * as api from '../../api/notifications.ts';
import { counted } from '../../base/units.ts';
import { type ReceiverType, receiverTypes } from '../../model/problems/notifications.ts';
import { type Started, startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useQuery } from '../data/query.ts';
import { DialogButton, fieldOf, RemoveButton } from '../parts/dialog.tsx';
import { Choice, Field, wordsOf } from '../parts/fields.tsx';
import { Badge } from '../parts/marks.tsx';
import { Command } from '../parts/notes.tsx';
import { Empty, Loaded, Page, Section } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { updating } from '../../api/updating.ts';
import { allSettings } from '../../model/kept-settings.ts';

const types: Readonly<Record<ReceiverType, readonly [title: string, example: string]>> = {
  webhook: ['Webhook with signed JSON', 'https://example.com/hook'],
  slack: ['Slack', 'https://hooks.slack.com/services/…'],
  discord: ['Discord', 'https://discord.com/api/webhooks/…'],
  ntfy: ['ntfy', 'https://ntfy.sh/TOPIC'],
  email: ['E-mail', 'smtps://USER:PASSWORD@mail.example.com'],
  heartbeat: ['Heartbeat, for a service that notices silence', 'https://example.com/ping'],
};

export function NotificationsPage(): ReactNode {
  const [issued, setIssued] = useState<{ readonly name: string; readonly secret: string } | null>(null);
  const add = (form: FormData): Started => {
    const name = fieldOf(form, 'name');
    const body = requestOf(form);
    const reset = form.has('reset') ? [allSettings] : [];
    const added = updating((update) => client.call(api.putReceiver, { name, body, ...update }), {
      reset,
    }).then(({ secret }) => setIssued(secret === undefined ? null : { name, secret }));
    return startChange(`Add ${name}`, added);
  };
  return (
    <Page
      title="Notifications"
      about="Receivers get a message when a problem begins, and when it ends."
      actions={
        <DialogButton
          className="primary"
          label={
            <>
              <Plus /> New receiver
            </>
          }
          title="New receiver"
          verb="Save"
          onConfirm={add}
        >
          <ReceiverFields />
        </DialogButton>
      }
    >
      {issued && (
        <Section title={`The secret that signs the requests to ${issued.name} is only shown once`}>
          <Command text={issued.secret} />
        </Section>
      )}
      <Loaded result={useQuery(api.listReceivers, {}, { kinds: ['record'], everyMs: 10_000 })}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={Bell} title="Nobody is told about problems">
              Press “New receiver” to get messages by e-mail, in a chat or at a webhook.
            </Empty>
          ) : (
            <Receivers receivers={all} />
          )
        }
      </Loaded>
    </Page>
  );
}

function Receivers({ receivers }: { readonly receivers: readonly api.ListedReceiver[] }): ReactNode {
  const actions = ({ name }: api.ListedReceiver): ReactNode => (
    <>
      <button
        aria-label={`Test ${name}`}
        onClick={() => startChange(`Test ${name}`, client.call(api.testReceiver, { name }))}
      >
        Test
      </button>
      <RemoveButton
        what={`receiver ${name}`}
        onConfirm={() => startChange(`Remove ${name}`, client.call(api.removeReceiver, { name }))}
      >
        <p>The receiver gets no more messages, not even those that are waiting.</p>
      </RemoveButton>
    </>
  );
  return (
    <Table
      label="Receivers"
      rows={receivers}
      keyOf={(one) => one.name}
      columns={[
        {
          title: 'Name',
          cell: (one) => (
            <>
              {one.name} <small>{one.type}</small>
            </>
          ),
        },
        { title: 'Target', kind: 'wide', cell: (one) => one.target },
        { title: 'Gets', kind: 'wide', cell: subjectsText },
        {
          title: 'Status',
          cell: ({ failure, waiting }) =>
            failure === null ? (
              <Badge status={{ tone: 'good', label: waiting === 0 ? 'Ready' : 'Sending' }} />
            ) : (
              <>
                <Badge
                  status={{
                    tone: 'bad',
                    label: waiting === 0 ? 'Failing' : `${counted(waiting, 'message')} waiting`,
                  }}
                />
                <small>{failure}</small>
              </>
            ),
        },
        { title: 'Actions', kind: 'actions', cell: actions },
      ]}
    />
  );
}

function subjectsText({ type, severity, withReleases, projects }: api.ListedReceiver): string {
  if (type === 'heartbeat') return 'Regular calls';
  const what = `${severity === 'critical' ? 'Critical' : 'All'} problems${withReleases ? ' and deployments' : ''}`;
  return projects.length === 0 ? what : `${what} of ${projects.join(', ')}`;
}

function ReceiverFields(): ReactNode {
  const [type, setType] = useState<ReceiverType | undefined>();
  const [url, setUrl] = useState('');
  const [name, setName] = useState('');
  const isTaken =
    useQuery(api.listReceivers, {}, { kinds: ['record'] }).data?.some((one) => one.name === name) ===
    true;
  return (
    <>
      <Field
        label="Name"
        name="name"
        placeholder="ops"
        about={
          isTaken
            ? `This changes ${name}, which keeps the settings that you leave empty.`
            : 'To change a receiver, use its name.'
        }
        onChange={(event) => setName(event.target.value)}
        required
      />
      {isTaken && <Choice name="reset">Reset the settings that I leave empty</Choice>}
      <label>
        Type
        <select name="type" onChange={(event) => setType(typeOf(event.target.value))}>
          <option value="">Recognise it by the URL</option>
          {receiverTypes.map((one) => (
            <option key={one} value={one}>
              {types[one][0]}
            </option>
          ))}
        </select>
      </label>
      <Field
        label="URL"
        name="url"
        placeholder={types[type ?? 'slack'][1]}
        onChange={(event) => setUrl(event.target.value)}
        required
      />
      {(type === 'email' || /^\s*smtp/i.test(url)) && (
        <div className="pair">
          <Field label="From" name="from" placeholder="flotilla@example.com" />
          <Field label="To" name="to" placeholder="ops@example.com" required={!isTaken} />
        </div>
      )}
      {type !== 'heartbeat' && (
        <>
          <Field label="Applications" name="projects" placeholder="All, and the cluster itself" />
          <Choice name="critical">Only critical problems</Choice>
          <Choice name="releases">Also each deployment</Choice>
        </>
      )}
    </>
  );
}

function typeOf(value: string): ReceiverType | undefined {
  return receiverTypes.find((one) => one === value);
}

function requestOf(form: FormData): api.ReceiverRequest {
  const [projects, to, [from]] = [wordsOf(form, 'projects'), wordsOf(form, 'to'), wordsOf(form, 'from')];
  return {
    url: fieldOf(form, 'url').trim(),
    type: typeOf(fieldOf(form, 'type')),
    ...(projects.length > 0 && { projects }),
    ...(form.has('critical') && { severity: 'critical' }),
    ...(form.has('releases') && { withReleases: true }),
    ...(to.length > 0 && { to }),
    ...(from !== undefined && { from }),
  };
}
