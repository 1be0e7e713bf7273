import { KeyRound, Mail, Pencil, Plus, Users } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import * as api from '../../api/users.ts';
import type { ValueOf } from '../../base/shape.ts';
import { roles, type User } from '../../model/access/user.ts';
import { type Started, startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useQuery } from '../data/query.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { DialogButton, fieldOf, RemoveButton } from '../parts/dialog.tsx';
import { Command } from '../parts/notes.tsx';
import { Empty, Loaded, Page, Section } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { dateText } from '../data/format.ts';

type Listed = ValueOf<typeof api.listUsers.response.shape>[number];
type Issue = (name: string, call: Promise<{ readonly token: string }>) => Started;

/** With `rights`, the user is new. */
type Invite = (name: string, rights?: Omit<User, 'name'>) => ReturnType<Issue>;

const lifetimeMs = 90 * 24 * 60 * 60_000;
const invitationMs = 3 * 24 * 60 * 60_000;

export function UsersPage(): ReactNode {
  const [invited, setInvited] = useState<{ readonly name: string; readonly url: string } | null>(null);
  const invite: Invite = (name, rights) =>
    startChange(
      `Invite ${name}`,
      client
        .call(api.inviteUser, {
          body: {
            name,
            role: rights?.role,
            projects: rights?.projects ?? undefined,
            lifetimeMs: invitationMs,
          },
        })
        .then(({ url }) => setInvited({ name, url })),
    );
  const [issued, setIssued] = useState<{ readonly name: string; readonly token: string } | null>(null);
  const issue: Issue = (name, call) =>
    startChange(
      `Create a token for ${name}`,
      call.then(({ token }) => setIssued({ name, token })),
    );
  const create = (form: FormData): Started => {
    const { role, projects } = rightsOf(form);
    const name = fieldOf(form, 'name');
    return issue(
      name,
      client.call(api.createUser, { body: { name, role, projects: projects ?? undefined, lifetimeMs } }),
    );
  };
  return (
    <Page
      title="Users"
      about="A request with the token of a user has only their rights. A token from here is valid for 90 days."
      actions={
        <>
          <DialogButton
            label={
              <>
                <Mail /> Invite a colleague
              </>
            }
            title="Invite a colleague"
            verb="Create the link"
            onConfirm={(form) => invite(fieldOf(form, 'name'), rightsOf(form))}
          >
            <NewUserFields />
          </DialogButton>
          <DialogButton
            className="primary"
            label={
              <>
                <Plus /> New user
              </>
            }
            title="New user"
            verb="Create"
            onConfirm={create}
          >
            <NewUserFields />
          </DialogButton>
        </>
      }
    >
      {invited && (
        <Section title={`Send this link to ${invited.name}`}>
          <Command text={invited.url} />
          <p className="muted">The link works once, within three days. It is only shown here.</p>
        </Section>
      )}
      {issued && <IssuedToken {...issued} />}
      <Loaded result={useQuery(api.listUsers, {}, { kinds: ['record'] })}>
        {(users) =>
          users.length === 0 ? (
            <Empty icon={Users} title="No users">
              Create one to give a colleague or a pipeline some of the applications.
            </Empty>
          ) : (
            <>
              <UserTable users={users} issue={issue} invite={invite} />
              <Section title="Tokens">
                <TokenTable users={users} />
              </Section>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function IssuedToken({ name, token }: { readonly name: string; readonly token: string }): ReactNode {
  const networkUrl = useStore(session)?.networkUrl;
  return (
    <Section title={`The token of ${name} is only shown once`}>
      <Command text={token} />
      {networkUrl === undefined ? (
        <p className="muted">
          Other machines cannot reach this page, so {name} has no address to sign in at. To give it one,
          run <code>flotilla ui publish HOST</code> on the server.
        </p>
      ) : (
        <p className="muted">
          {name} signs in with this token at <a href={networkUrl}>{networkUrl}</a>.
        </p>
      )}
      <p className="muted">
        The command line reads the token from the variable <code>FLOTILLA_ACCESS_TOKEN</code>.
      </p>
    </Section>
  );
}

function UserTable({
  users,
  issue,
  invite,
}: {
  readonly users: readonly Listed[];
  readonly issue: Issue;
  readonly invite: Invite;
}): ReactNode {
  const actions = ({ name, ...user }: Listed): ReactNode => (
    <>
      <DialogButton
        className="quiet"
        label={<Pencil />}
        name={`Change user ${name}`}
        title={`Change user ${name}`}
        verb="Save"
        onConfirm={(form) =>
          startChange(`Change ${name}`, client.call(api.updateUser, { name, body: rightsOf(form) }))
        }
      >
        <RightsFields user={user} />
      </DialogButton>
      <button
        className="quiet"
        aria-label={`New token for ${name}`}
        title={`New token for ${name}`}
        onClick={() => issue(name, client.call(api.createUserToken, { name, body: { lifetimeMs } }))}
      >
        <KeyRound />
      </button>
      <button
        className="quiet"
        aria-label={`Invite ${name}`}
        title={`Invite ${name}`}
        onClick={() => invite(name)}
      >
        <Mail />
      </button>
      <RemoveButton
        what={`user ${name}`}
        onConfirm={() => startChange(`Remove ${name}`, client.call(api.removeUser, { name }))}
      >
        <p>This revokes all their tokens, and ends their sessions. Their applications keep running.</p>
      </RemoveButton>
    </>
  );
  return (
    <Table
      label="Users"
      rows={users}
      keyOf={(one) => one.name}
      columns={[
        { title: 'Name', cell: (one) => one.name },
        { title: 'Role', cell: (one) => one.role },
        {
          title: 'Applications',
          kind: 'wide',
          cell: ({ projects }) => (projects === null ? 'All' : projects.join(', ') || 'None'),
        },
        { title: 'Actions', kind: 'actions', cell: actions },
      ]}
    />
  );
}

function TokenTable({ users }: { readonly users: readonly Listed[] }): ReactNode {
  return (
    <Table
      label="Tokens"
      rows={users.flatMap(({ name, tokens }) => tokens.map((one) => ({ ...one, name })))}
      keyOf={(one) => one.id}
      columns={[
        { title: 'ID', cell: (one) => <span className="mono">{one.id}</span> },
        { title: 'User', cell: (one) => one.name },
        { title: 'Expires', kind: 'wide', cell: (one) => dateText(one.expiresMs) },
        {
          title: 'Actions',
          kind: 'actions',
          cell: ({ id, name }) => (
            <RemoveButton
              what={`token ${id}`}
              onConfirm={() => startChange(`Revoke ${id}`, client.call(api.revokeUserToken, { id }))}
            >
              <p>This ends what {name} has open with it.</p>
            </RemoveButton>
          ),
        },
      ]}
    />
  );
}

function NewUserFields(): ReactNode {
  return (
    <>
      <label>
        Name
        <input name="name" autoComplete="off" required />
      </label>
      <RightsFields user={{ role: 'viewer', projects: null }} />
    </>
  );
}

function RightsFields({ user }: { readonly user: Omit<User, 'name'> }): ReactNode {
  const [role, setRole] = useState<string>(user.role);
  return (
    <>
      <label>
        Role
        <select name="role" value={role} onChange={(event) => setRole(event.target.value)}>
          {roles.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      {role !== 'admin' && (
        <label>
          Applications, separated by commas; * for all
          <input name="projects" autoComplete="off" defaultValue={user.projects?.join(', ') ?? '*'} />
        </label>
      )}
    </>
  );
}

function rightsOf(form: FormData): Omit<User, 'name'> {
  const role = roles.find((one) => one === fieldOf(form, 'role')) ?? 'viewer';
  const given = fieldOf(form, 'projects').trim();
  return { role, projects: role === 'admin' || given === '*' ? null : (given.match(/[^\s,]+/g) ?? []) };
}
