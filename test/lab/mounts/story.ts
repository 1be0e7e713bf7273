import { listRoutes } from '../../../src/api/ingress.ts';
import { listRevisions } from '../../../src/api/projects.ts';
import { isInRepository, type Layout, type Mount, mountText, pickerOf, type Way } from './layout.ts';
import type { Machines, Outcome } from './machines.ts';
import { type Code, Model, nameOf, renamedService, type Revision, type Settings } from './model.ts';
import type { Write } from './probe.ts';
import { Site } from './site.ts';

/** A difference between the product and the model. It ends the story. */
export class Fault extends Error {}

/** The life of an application, and what the model expects of it. No warning excuses a difference. */
export class Story {
  readonly machines: Machines;
  readonly layout: Layout;
  readonly model: Model = new Model();
  readonly site: Site;
  readonly pick: ReturnType<typeof pickerOf>;
  /** What has happened, for the report. */
  readonly log: string[] = [];
  /** Those that have worked, the oldest first. */
  revisions: Revision[] = [];
  /** The way in which the running revision has arrived, if nothing else has been tried since. */
  lastWay: Way | undefined;
  isCluster = false;
  /** What a recovery need not bring back. */
  unsaved: readonly Mount[] = [];
  /** By service. */
  readonly #processes = new Map<string, string>();
  #generatedPassword: string | undefined;
  #wordCount = 0;

  constructor(machines: Machines, layout: Layout, seed: number) {
    this.machines = machines;
    this.layout = layout;
    this.site = new Site(machines, layout, this.model);
    this.pick = pickerOf(seed + 1_000_000_000);
  }

  /** A word that no file has yet. */
  word(prefix: string): string {
    return `${prefix}${(this.#wordCount += 1)}`;
  }

  note(text: string): void {
    this.log.push(text);
    if (process.env['VERBOSE']) console.log(`== ${text}`);
  }

  /** Errors: Fault. */
  async expect(isOk: boolean, command: Promise<Outcome>): Promise<string> {
    const outcome = await command;
    if (process.env['VERBOSE']) console.log(outcome.output);
    if (outcome.isOk === isOk) return outcome.output;
    throw new Fault(`the command has ${isOk ? 'failed' : 'succeeded'}\n${outcome.output.trim()}`);
  }

  fits(code: Code, settings: Settings = this.model.stored): boolean {
    return Model.fits(code, settings, this.layout.services);
  }

  /** A command that is to make this code run with these settings. If they don't fit, it has to change nothing. */
  async change(code: Code, settings: Settings, command: () => Promise<Outcome>): Promise<string | null> {
    if (!this.fits(code, settings)) return this.refuse(command).then(() => null);
    const output = await this.expect(true, command());
    if (code.isRenamed !== this.model.code.isRenamed) this.emptyAnonymous([renamedService]);
    Object.assign(this.model, { code, settings });
    this.revisions.push({ number: await this.#presentNumber(), code, settings });
    this.lastWay = undefined;
    return output;
  }

  async refuse(command: () => Promise<Outcome>): Promise<void> {
    this.note('refused');
    await this.expect(false, command());
    this.site.switchTo(this.model.code);
    await this.judge({ isUntouched: true });
  }

  emptyAnonymous(services: readonly string[]): void {
    for (const mount of this.layout.mounts)
      if (mount.place === 'anonymous' && services.includes(mount.users[0])) this.model.empty(mount);
  }

  /** Compares all containers and routes with the model. Then each container writes to its mounts. Errors: Fault. */
  async judge({ isUntouched = false } = {}): Promise<void> {
    const faults: string[] = [];
    for (const service of this.layout.services) {
      const before = this.#processes.get(service);
      faults.push(...(await this.#judgeService(service)));
      if (isUntouched && this.#processes.get(service) !== before)
        faults.push(`${service} was restarted`);
    }
    const { routes } = await this.machines.call((client) => client.call(listRoutes, { project: 'app' }));
    const [served, wanted] = [
      routes.map((one) => [one.host, one.serviceName]),
      Object.entries(this.model.settings.domains),
    ].map((all) =>
      all
        .map((one) => one.join(' → '))
        .sort()
        .join(', '),
    );
    if (served !== wanted) faults.push(`the routes are "${served}" instead of "${wanted}"`);
    if (faults.length > 0) throw new Fault(faults.join('\n'));
  }

  async #judgeService(service: string): Promise<string[]> {
    const { model, site } = this;
    const mounts = this.layout.mounts.filter(
      (one) => one.users.includes(service) && !this.unsaved.includes(one),
    );
    const word = this.word(service);
    const writes = mounts.map((mount): Write => ({
      mount,
      word,
      ...(mount.isFile ? { name: '', action: 'open' } : { name: `by-${service}`, action: 'append' }),
      // As with Docker, the user has to prepare the owners of all other paths.
      isAsUser: isInRepository(mount) && !site.isShell,
    }));
    const visit = await this.machines.visit(nameOf(service, model.code), mounts, writes);
    if (visit === null) return [`${service} doesn't run`];
    this.#processes.set(service, visit.process);
    if (model.settings.password === null) this.#generatedPassword ??= visit.variables[1];
    const variables = [model.code.version, model.settings.password ?? this.#generatedPassword].join(' ');
    const faults = mounts.flatMap((mount, index) => [
      ...differences(`${mountText(mount)}: ${service} sees`, visit.seen[index], model.look(mount)),
      ...(visit.couldWrite[index] === mount.isReadOnly
        ? [`${mountText(mount)}: ${service} ${mount.isReadOnly ? 'can' : "can't"} write to it`]
        : []),
    ]);
    for (const one of writes) if (!one.mount.isReadOnly) model.write(one);
    return [
      ...differences(`${service} has the variables`, visit.variables.join(' '), variables),
      ...faults,
    ];
  }

  async #presentNumber(): Promise<number> {
    const all = await this.machines.call((client) => client.call(listRevisions, { project: 'app' }));
    return all.find((one) => one.isPresent)?.number ?? 0;
  }
}

function differences(subject: string, found: string, expected: string): string[] {
  return found === expected ? [] : [`${subject} "${found}" instead of "${expected}"`];
}
