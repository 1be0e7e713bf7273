import { addedDatabaseOf } from '../../model/data/added-database.ts';
import { previewRecords } from '../../model/git-previews.ts';
import { overrideRecords } from '../../model/revisions/override.ts';
import { generatedNamesOf, hasOverride, whyNotIn } from '../../model/revisions/settings.ts';
import { variableRecords } from '../../model/revisions/variables.ts';
import { passwordGuide } from '../decide/harms/former-logins.ts';
import { presentRevision } from '../decide/revisions.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { sourceOfRevision } from '../decide/revisions/kept-source.ts';
import { recordOf } from '../state/records.ts';
import { revisionsOfProject, servicesOfProject } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';

/** Applications whose running revision lacks a stored variable, or the stored override file. */
export function* unappliedSettings({ view }: Facts): Iterable<Finding> {
  for (const { name, desired } of view.tables.project.values()) {
    const override = recordOf(view, overrideRecords, name)?.value.text;
    const variables = recordOf(view, variableRecords, `${name}/production`)?.value;
    if ((override ?? variables) === undefined || desired !== 'present') continue;
    const [newest] = revisionsOfProject(view, name);
    if (newest === undefined || resultOf(newest) === 'running' || recordOf(view, previewRecords, name))
      continue;
    const running = presentRevision(view, name);
    const source = running && sourceOfRevision(view, running);
    if (running === null || source === null) continue;
    const lacksOverride = override !== undefined && !hasOverride(source, override);
    // Viewers read this, so it names no variable.
    const changed = Object.entries(variables ?? {}).flatMap(([key, one]) =>
      whyNotIn(source, key, one) === 'changed' ? key : [],
    );
    const lacking = [
      ...(lacksOverride ? ['the stored override file'] : []),
      ...(changed.length > 0 ? ['the stored values of some variables'] : []),
    ];
    if (lacking.length === 0) continue;
    const isOfPassword = servicesOfProject(view, name).some(
      (one) =>
        ['postgres', 'mariadb'].includes(addedDatabaseOf(one.name, one.spec)?.kind ?? '') &&
        generatedNamesOf(one.spec).some((key) => changed.includes(key)),
    );
    const first = isOfPassword
      ? `first give the database its new password (${passwordGuide}); then, `
      : '';
    yield {
      kind: 'settings-not-applied',
      severity: 'warning',
      title: 'Settings not applied',
      // `env set` leaves the deployment to its user.
      ...(lacksOverride ? {} : { isPlanned: true }),
      subject: { type: 'application', name },
      projectName: name,
      cause: `revision ${running.number} runs without ${lacking.join(' and ')}`,
      fix: `${first}to deploy it with the stored settings: \`flotilla env apply ${name}\``,
    };
  }
}
