import { Database } from 'lucide-react';
import type { ReactNode } from 'react';
import { databaseKinds, databaseNames } from '../../../model/revisions/override.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { useCan } from '../../data/session.ts';
import type { Application } from '../../data/status.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { editOverride } from './add-domain.tsx';

/** The database goes into the override file, which only admins can change. */
export function AddDatabase({
  application: { name, services },
}: {
  readonly application: Application;
}): ReactNode {
  const isAdmin = useCan('admin');
  const likely = services.find((one) => one.serviceName === 'web') ?? services[0];
  const add = (form: FormData): Started => {
    const database = databaseKinds.find((one) => one === fieldOf(form, 'database')) ?? 'postgres';
    const edit = { kind: 'add-database', database, service: fieldOf(form, 'service') } as const;
    return startChange(`Add ${databaseNames[database].title}`, editOverride(name, edit));
  };
  if (likely === undefined || !isAdmin) return null;
  return (
    <DialogButton
      label={
        <>
          <Database /> Add a database
        </>
      }
      title="Add a database"
      verb="Add and deploy"
      onConfirm={add}
    >
      <div className="pair">
        <label>
          Database
          <select name="database">
            {databaseKinds.map((one) => (
              <option key={one} value={one}>
                {databaseNames[one].title}
              </option>
            ))}
          </select>
        </label>
        <label>
          For the service
          <select name="service" defaultValue={likely.serviceName}>
            {services.map((one) => (
              <option key={one.id}>{one.serviceName}</option>
            ))}
          </select>
        </label>
      </div>
      <p>
        The database gets a volume and a generated password. The service is replaced, and finds the
        address in <code>DATABASE_URL</code>, or in <code>REDIS_URL</code> for Redis.
      </p>
    </DialogButton>
  );
}
