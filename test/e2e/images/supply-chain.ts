import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import { makeTar } from '../../engine/image/tar-maker.ts';
import { condaPrefix } from '../programs.ts';

/** The directory with cosign, syft and grype. Needs micromamba. */
export async function supplyChainPrograms(): Promise<string> {
  return join(await condaPrefix('cosign=3.0.4', 'syft=1.44.0', 'grype=0.110.0'), 'bin');
}

/** The files of a new key pair without a password, for `image sign --key` and `image policy set --key`. */
export function makeKeyPair(dir: string, name: string): { key: string; pub: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const [key, pub] = [join(dir, `${name}.key`), join(dir, `${name}.pub`)];
  writeFileSync(key, privateKey.export({ format: 'pem', type: 'pkcs8' }));
  writeFileSync(pub, publicKey.export({ format: 'pem', type: 'spki' }));
  return { key, pub };
}

export type Advisory = {
  readonly id: string;
  readonly cve?: string;
  readonly severity: string;
  readonly ecosystem: 'npm' | 'deb';
  readonly package: string;
  readonly fixedIn: string | null;
};

export const lodashAdvisory: Advisory = {
  id: 'GHSA-35jh-r3h4-6jhm',
  cve: 'CVE-2021-23337',
  severity: 'high',
  ecosystem: 'npm',
  package: 'lodash',
  fixedIn: '4.17.21',
};

export const jqAdvisory: Advisory = {
  id: 'CVE-2025-48060',
  severity: 'medium',
  ecosystem: 'deb',
  package: 'jq',
  fixedIn: '1.6-2.1+deb12u1',
};

/** Path → text of files that syft takes for lodash and for Debian 12's jq. By default, both are vulnerable. */
export function packageFiles({ lodash = '4.17.20', jq = '1.6-2.1' } = {}): Record<string, string> {
  return {
    'app/node_modules/lodash/package.json': JSON.stringify({ name: 'lodash', version: lodash }),
    'etc/os-release': 'ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\n',
    'var/lib/dpkg/status': `Package: jq\nStatus: install ok installed\nArchitecture: amd64\nVersion: ${jq}\n\n`,
  };
}

/** The same as a layer, for `OwnImages.make(name, { more: [packageLayer()] })`. */
export function packageLayer(versions?: Parameters<typeof packageFiles>[0]): Buffer {
  return makeTar(Object.entries(packageFiles(versions)).map(([name, content]) => ({ name, content })));
}

export type Scanners = {
  /** For the command that starts a daemon: it finds syft and grype, which never use the network. */
  readonly env: Readonly<Record<string, string>>;
  /** Gives grype a database. Until then, it has none. */
  readonly setDatabase: (options?: {
    advisories?: readonly Advisory[];
    ageMs?: number;
  }) => Promise<void>;
};

export async function scannersIn(dir: string): Promise<Scanners> {
  const bin = await supplyChainPrograms();
  const cache = join(dir, 'grype-database');
  mkdirSync(cache, { recursive: true });
  const env = {
    PATH: `${bin}:${process.env['PATH']}`,
    GRYPE_DB_CACHE_DIR: cache,
    GRYPE_DB_AUTO_UPDATE: 'false',
    GRYPE_CHECK_FOR_APP_UPDATE: 'false',
  };
  const grypeImport = (file: string, into: string) =>
    promisify(execFile)(join(bin, 'grype'), ['db', 'import', file], {
      env: { ...env, HOME: dir, GRYPE_DB_CACHE_DIR: into },
    });
  return {
    env,
    setDatabase: async ({ advisories = [lodashAdvisory, jqAdvisory], ageMs = 0 } = {}) => {
      const work = mkdtempSync(join(dir, 'database-'));
      const [bare, filled] = [join(work, 'bare.db'), join(work, 'filled.db')];
      edit(bare, (db) => {
        db.exec('create table db_metadata (build_timestamp datetime, model, revision, addition)');
        db.prepare('insert into db_metadata values (?, 6, 1, 4)').run(
          new Date(Date.now() - ageMs).toISOString(),
        );
      });
      // An import adds the other tables.
      await grypeImport(bare, work);
      copyFileSync(join(work, '6', 'vulnerability.db'), filled);
      edit(filled, (db) => addAdvisories(db, advisories));
      await grypeImport(filled, cache);
    },
  };
}

function edit(file: string, change: (db: DatabaseSync) => void): void {
  const db = new DatabaseSync(file);
  change(db);
  db.close();
}

function addAdvisories(db: DatabaseSync, advisories: readonly Advisory[]): void {
  const insert = (table: string, row: Record<string, string | number | bigint | null>) => {
    const names = Object.keys(row);
    const sql = `insert into ${table} (${names.join()}) values (${names.map(() => '?').join()})`;
    return db.prepare(sql).run(...Object.values(row)).lastInsertRowid;
  };
  const blob = (value: object) => insert('blobs', { value: JSON.stringify(value) });
  for (const id of ['github', 'debian']) insert('providers', { id });
  const debian = insert('operating_systems', {
    name: 'debian',
    release_id: 'debian',
    major_version: '12',
    minor_version: '',
    label_version: '',
    codename: 'bookworm',
    channel: '',
  });
  for (const { id, cve, severity, ecosystem, package: name, fixedIn } of advisories) {
    const aliases = cve === undefined ? [] : [cve];
    const range = {
      version: {
        type: ecosystem === 'deb' ? 'dpkg' : 'npm',
        constraint: fixedIn === null ? '' : `< ${fixedIn}`,
      },
      fix: fixedIn === null ? { state: 'not-fixed' } : { version: fixedIn, state: 'fixed' },
    };
    insert('affected_package_handles', {
      vulnerability_id: insert('vulnerability_handles', {
        name: id,
        status: 'active',
        provider_id: ecosystem === 'deb' ? 'debian' : 'github',
        blob_id: blob({ id, aliases, severities: [{ scheme: 'CHMLN', value: severity, rank: 1 }] }),
      }),
      operating_system_id: ecosystem === 'deb' ? debian : null,
      package_id: insert('packages', { ecosystem, name }),
      blob_id: blob({ cves: aliases, ranges: [range] }),
    });
  }
}
