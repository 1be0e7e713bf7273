import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { isWithin } from '../../../../src/base/absolute-path.ts';
import type { Containers, ExecSession } from '../../../../src/engine/engine.ts';
import { described } from '../../../../src/engine/own-data.ts';
import type { ContainerMount } from '../../../../src/model/container-spec.ts';
import { showScript } from '../../../lab/mounts/team/visit.ts';
import type { Machine } from '../../machine.ts';
import { pathOn } from '../disks.ts';
import { registry } from './images.ts';
import { type Answer, Postgres } from './postgres.ts';
import { sizeOf } from './tree-size.ts';

type Command = { readonly argv: readonly string[]; readonly environment?: Record<string, string> };
type Process = { variables: Record<string, string>; mounted: string; files: string | null };

const rejection = { code: 2, output: 'FATAL:  password authentication failed for user "app"\n' };

/** What the containers of one machine do. It also gives the machine's volumes their directories. */
export class Programs {
  readonly #machine: Machine;
  readonly #processes = new Map<string, Process>();

  constructor(machine: Machine) {
    this.#machine = machine;
    machine.exec = this.#exec;
    const { volumes } = machine.engine;
    const { rename, remove } = volumes;
    // A container has files at each path that is to become a volume, and their copy takes time.
    Object.assign(machine.engine, {
      ownData: async (id: string, named: readonly string[] = []) =>
        named.map((path) =>
          described(machine.engine.containers.get(id), { path, form: 'directory', files: [] }),
        ),
      saveOwnData: (_id: string, wanted) => machine.process.clock.sleep('path' in wanted ? 500 : 1),
    });
    Object.assign(volumes, {
      isEmpty: async (volumeName: string) => sizeOf(this.#pathOf({ volumeName })).fileCount === 0,
      isUnchangedSince: async (data, sinceMs: number) =>
        (sizeOf(this.#pathOf(data)).modified?.newestMs ?? 0) < sinceMs,
      remove: async (volumeName: string) => {
        await remove(volumeName);
        rmSync(this.#pathOf({ volumeName }), { recursive: true, force: true });
      },
      rename: async (from, to) => {
        const [source, target] = [from, to].map((one) =>
          dirname(this.#pathOf({ volumeName: one.name })),
        );
        if (existsSync(source) && volumes.usersOf(from.name).length === 0) renameSync(source, target);
        await rename(from, to);
      },
    });
  }

  start(id: string): void {
    const { engine, process } = this.#machine;
    const { imageId, command } = engine.containers.get(id);
    const { env } = registry.values().find((one) => one.id === imageId).config;
    const variables = {
      ...Object.fromEntries(env.map((one) => one.split('='))),
      ...engine.containers.spec(id).environment,
    };
    const mounts = engine.containers.mounts(id).toSorted((a, b) => b.target.length - a.target.length);
    for (const one of mounts)
      if (one.kind === 'volume') mkdirSync(this.#pathOf(one), { recursive: true });
    const outside = (path: string): string | null => {
      const mount = mounts.find((one) => isWithin(one.target, path));
      return mount === undefined ? null : this.#pathOf(mount) + path.slice(mount.target.length);
    };
    const isServer = command.join(' ').includes('docker-entrypoint.sh postgres');
    const files = isServer && 'PGDATA' in variables ? outside(variables['PGDATA']) : null;
    const path = outside('/mounted');
    const mounted = path !== null && existsSync(path) ? readFileSync(path, 'utf8') : '';
    this.#processes.set(id, { variables, mounted, files });
    if (isServer && this.#serverOf(id)?.start(variables) !== true)
      process.clock.after(100, () => engine.containers.get(id) && engine.exit(id, 1));
  }

  filesOf(id: string): string | null {
    return this.#processes.get(id).files;
  }

  /** Knows the commands of the stories, and the scripts with which Flotilla dumps, loads and tries a login. */
  run(id: string, { argv, environment = {} }: Command, input = ''): Answer {
    const { variables, mounted } = this.#processes.get(id);
    const { CODE, PAY_KEY, DATABASE_URL, REPORT_KEY } = variables;
    if (argv.at(-1) === showScript)
      return { code: 0, output: [CODE, PAY_KEY, DATABASE_URL, mounted.trim(), REPORT_KEY].join(' ') };
    const [server, line] = [this.#serverOf(id), argv.join(' ')];
    if (server === null) return { code: 127, output: 'this container has no database\n' };
    if (argv[0] === 'psql') {
      const url = URL.parse(argv[1]);
      if (url !== null && !server.accepts(url.username, url.password)) return rejection;
      return server.run(argv.filter((_, index) => argv[index - 1] === '-c').join('\n') || input);
    }
    if (/^pg_dump |^pg_dumpall /m.test(line))
      return { code: 0, output: server.dump({ hasUsers: line.includes('pg_dumpall') }) };
    if (input.startsWith('truncate')) return server.run(input);
    const password = environment[/PGPASSWORD="?\$(\w+)/.exec(line)?.[1] ?? 'PGPASSWORD'];
    if (password !== undefined)
      return server.accepts(environment['LOGIN_USER'] ?? 'app', password) ? server.run('') : rejection;
    return { code: 127, output: 'the simulation lacks this command\n' };
  }

  #exec: Containers['exec'] = async (id, options) => {
    const { engine, name, process } = this.#machine;
    const session = await engine.containers.exec(id, options);
    const ended = Promise.withResolvers<number>();
    let input =
      options.files === undefined ? '' : readFileSync(pathOn(name, options.files.input), 'utf8');
    let listener: Parameters<ExecSession['onOutput']>[0] | undefined;
    const finish = (): void =>
      void process.clock.after(20, () => {
        const { code, output } = this.run(id, options, input);
        if (output !== '') void listener?.(code === 0 ? 'stdout' : 'stderr', Buffer.from(output));
        ended.resolve(code);
      });
    let isReading = options.stdin;
    if (!isReading) finish();
    return {
      ...session,
      onOutput: (given) => (listener = given),
      write: (chunk) => void (input += Buffer.from(chunk).toString()),
      endInput: () => {
        if (isReading) finish();
        isReading = false;
      },
      exitCode: ended.promise,
    };
  };

  #serverOf(id: string): Postgres | null {
    const files = this.filesOf(id);
    return files === null ? null : new Postgres(files, () => this.#machine.process.clock.nowMs());
  }

  #pathOf(data: Partial<ContainerMount>): string {
    const { name, engine } = this.#machine;
    const volumes = `${engine.info().dataRoot}/volumes`;
    return pathOn(name, 'volumeName' in data ? `${volumes}/${data.volumeName}/_data` : data['source']);
  }
}
