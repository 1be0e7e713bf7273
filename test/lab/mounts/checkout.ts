import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { isInRepository, type Layout, projectDir, repositoryDir } from './layout.ts';
import type { Machines } from './machines.ts';
import type { Code } from './model.ts';
import { type File, mark } from './probe.ts';
import { composeNames } from './public-layout.ts';

const exactly = { recursive: true, verbatimSymlinks: true };

/** The user's files. */
export class Checkout {
  readonly #onDisk: Machines['onDisk'];
  readonly #layout: Layout;
  #files: Code['files'] = new Map();

  /** Creates the directories and the links. */
  constructor(onDisk: Machines['onDisk'], layout: Layout) {
    this.#onDisk = onDisk;
    this.#layout = layout;
    const { publicDir, mounts } = layout;
    mkdirSync(onDisk(projectDir), { recursive: true });
    if (publicDir !== undefined) cpSync(publicDir.path, onDisk(publicDir.copyAt), exactly);
    for (const name of composeNames) rmSync(onDisk(join(projectDir, name)), { force: true });
    for (const { content, isFile, path } of mounts)
      if (content === 'empty' && !isFile) mkdirSync(onDisk(path), { recursive: true });
    for (const path of new Set(mounts.flatMap((one) => (one.isLink ? one.path : []))))
      symlinkSync(basename(path), this.#prepare(path.replace(/-real$/, '')));
  }

  /** Git and most editors put a new file in the place of the old one. Lines that aren't the judge's stay. */
  writeFile(path: string, file: File): void {
    const onDisk = this.#prepare(path);
    const lines = existsSync(onDisk) ? readFileSync(onDisk, 'utf8').split('\n') : [];
    const kept = lines.filter((line) => line !== '' && !line.startsWith(mark));
    rmSync(onDisk, { force: true });
    writeFileSync(onDisk, textOf(file, kept), { mode: file.isExecutable ? 0o755 : 0o644 });
  }

  /** Writes and commits a version. `isLeft`: whether the user leaves a file alone. */
  switchTo(code: Code, isLeft: (path: string) => boolean): void {
    for (const path of new Set([...this.#files.keys(), ...code.files.keys()])) {
      const file = code.files.get(path);
      if (file === this.#files.get(path) || isLeft(path)) continue;
      if (file === undefined) rmSync(this.#onDisk(path));
      else this.writeFile(path, file);
    }
    this.#files = code.files;
    writeFileSync(this.#prepare(`${projectDir}/compose.yaml`), this.#layout.composeFile(code));
    if (this.#layout.hasGit) this.#commit();
  }

  /** Gives a colleague or a pipeline a fresh copy. */
  copyTo(dir: string): void {
    rmSync(this.#onDisk(dir), { recursive: true, force: true });
    cpSync(this.#onDisk(repositoryDir), this.#prepare(dir), exactly);
  }

  /** The `.env` of one directory, which is never committed. null removes it. */
  setPassword(dir: string, password: string | null): void {
    const path = this.#onDisk(`${dir}/.env`);
    if (password === null) rmSync(path, { force: true });
    else writeFileSync(path, `PASSWORD=${password}\n`);
  }

  #commit(): void {
    const ignored = this.#layout.publicDir === undefined ? "':!*.env' ':!*/by-*'" : "':!*/by-*'";
    const script = `{ [ -d .git ] || git init -q -b main --template=; } && git add -Af . ${ignored} &&
      git -c user.name=a -c user.email=a@site.test -c maintenance.auto=0 commit -q --allow-empty -m change`;
    execFileSync('sh', ['-c', script], { cwd: this.#onDisk(repositoryDir) });
  }

  /** Returns where this host has the path, after it has created the parents. */
  #prepare(path: string): string {
    mkdirSync(join(this.#onDisk(path), '..'), { recursive: true });
    return this.#onDisk(path);
  }
}

export function textOf({ words }: File, otherLines: readonly string[] = []): string {
  return [...otherLines, ...words.map((word) => mark + word), ''].join('\n');
}

/** The editor has no links, and nothing above the compose file. */
export function isTypable(path: string): boolean {
  return path.startsWith(`${projectDir}/`) && !path.includes('-real');
}

export function canBeginInEditor({ mounts }: Layout): boolean {
  return mounts.filter(isInRepository).every((one) => isTypable(`${one.path}/`));
}
