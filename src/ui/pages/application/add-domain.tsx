import { Globe } from 'lucide-react';
import type { ReactNode } from 'react';
import { useLocation } from 'wouter';
import { changeOverride } from '../../../api/overrides.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { hostOfPasted } from '../../../model/ingress/routes.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import type { OverrideEdit } from '../../../model/revisions/override.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useCan } from '../../data/session.ts';
import type { Application } from '../../data/status.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Field } from '../../parts/fields.tsx';
import { Note } from '../../parts/notes.tsx';
import { applicationPath } from '../../paths.ts';
import type { Route } from '../editor/add-route.ts';

/** An admin's route goes into the override file. A deployer can't change that, and gets the editor. */
export function AddDomain({
  application: { name, services },
  hasRepository,
}: {
  readonly application: Application;
  readonly hasRepository: boolean;
}): ReactNode {
  const [, navigate] = useLocation();
  const likely =
    services.find((one) => one.serviceName === 'web') ??
    services.find((one) => one.ports.length > 0) ??
    services[0];
  const isAdmin = useCan('admin');
  const write = async (route: Route): Promise<void> => {
    const { draftRoute } = await import('../editor/draft.ts');
    await draftRoute(name, route);
    navigate(`${applicationPath(name)}/edit`);
  };
  const add = (form: FormData): Started => {
    const host = hostOfPasted(fieldOf(form, 'host'));
    const route = { service: fieldOf(form, 'service'), host, port: Number(fieldOf(form, 'port')) };
    return isAdmin
      ? startChange(
          `Add ${host}`,
          editOverride(name, { kind: 'add-route', ...route, port: route.port || undefined }),
        )
      : startChange('Write the route into the editor', write(route));
  };
  if (likely === undefined) return null;
  return (
    <DialogButton
      label={
        <>
          <Globe /> Add a domain
        </>
      }
      title="Add a domain"
      verb={isAdmin ? 'Add and deploy' : 'Continue to the editor'}
      onConfirm={add}
    >
      <Field
        label="Domain"
        name="host"
        placeholder="shop.example.com"
        pattern="\s*(https?://)?(\*\.)?[A-Za-z0-9.\-]+/?\s*"
        title="A host name, without a port or a path"
        about="Point its DNS record at one of your nodes. The certificate is obtained automatically."
        required
      />
      <div className="pair">
        <label>
          Service
          <select name="service" defaultValue={likely.serviceName}>
            {services.map((one) => (
              <option key={one.id}>{one.serviceName}</option>
            ))}
          </select>
        </label>
        <Field
          label="Port in the container"
          name="port"
          type="number"
          min={1}
          max={65_535}
          defaultValue={isAdmin ? undefined : (likely.ports[0]?.containerPort ?? 80)}
          placeholder={isAdmin ? 'The one that it exposes' : undefined}
          required={!isAdmin}
        />
      </div>
      {hasRepository && !isAdmin && (
        <Note tone="warn">
          Also commit the new <code>x-ingress</code> to the repository. Otherwise, the next push removes
          the domain.
        </Note>
      )}
    </DialogButton>
  );
}

/** If the files are refused, the error has the reasons, because no editor shows them. */
export async function* editOverride(
  project: string,
  body: OverrideEdit,
): AsyncGenerator<ChangeEvent, void, undefined> {
  let reasons: readonly { readonly message: string; readonly hint?: string | undefined }[] = [];
  try {
    for await (const one of client.events(changeOverride, { project, body })) {
      if (one.kind === 'change') yield one.event;
      else if (one.kind === 'diagnostics')
        reasons = one.diagnostics.filter(({ severity }) => severity === 'error');
    }
  } catch (error) {
    if (!isAppError(error) || reasons.length === 0) throw error;
    const message = reasons.map((one) => one.message).join('; ');
    throw new AppError({ code: error.code, message, hint: reasons[0]?.hint });
  }
}
