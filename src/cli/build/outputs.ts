import { AppError } from '../../base/app-error.ts';
import { usage } from '../compose/options.ts';
import { switchValue } from '../switches.ts';
import { pairs } from '../../deploy/build/build-values.ts';

/** Where the result of a build is written, in addition to this node's images. */
export type BuildOutput =
  | { readonly kind: 'push' }
  /** An archive in the format of `save`, or only the files; `-` is the standard output. */
  | { readonly kind: 'archive' | 'files'; readonly path: string }
  | { readonly kind: 'folder'; readonly path: string };

export type BuildOutputs = {
  readonly outputs: readonly BuildOutput[];
  /** Names for the image from `--output type=image,name=…`. */
  readonly names: readonly string[];
};

/**
 * `--push`, and `--output` including its short forms: a directory, or `-` for an archive on the standard
 * output.
 */
export function readOutputs(given: readonly string[], isPushed: boolean): BuildOutputs {
  const read = given.map((text) =>
    text.includes('=') ? readOutput(text) : { outputs: [plainPath(text)], names: [] },
  );
  const outputs = read.flatMap((one) => one.outputs);
  const push =
    isPushed && !outputs.some((one) => one.kind === 'push') ? [{ kind: 'push' } as const] : [];
  return { outputs: [...outputs, ...push], names: read.flatMap((one) => one.names) };
}

function plainPath(text: string): BuildOutput {
  return text === '-' ? { kind: 'files', path: text } : { kind: 'folder', path: text };
}

function readOutput(text: string): BuildOutputs {
  const fields = pairs(text, 'output');
  const type = fields.get('type') ?? '';
  const path = fields.get('dest') ?? '';
  const known =
    type === 'image' || type === 'registry' ? ['type', 'name', 'push'] : ['type', 'dest', 'name'];
  const other = [...fields.keys()].find((key) => !known.includes(key));
  if (other !== undefined)
    throw new AppError({
      code: 'CLI_NOT_YET',
      message: `--output ${text}: ${other} is not supported in this version`,
      hint: `${type === '' ? 'outputs take' : `type=${type} takes`} ${known.join(', ')}`,
    });
  const names = (fields.get('name') ?? '').split(',').filter((name) => name !== '');
  const needsPath = (output: BuildOutput): BuildOutputs => {
    if (path === '') throw usage(`--output ${text}: dest is required for type=${type}`);
    return { outputs: [output], names };
  };
  switch (type) {
    case 'registry':
      return { outputs: [{ kind: 'push' }], names };
    case 'image':
      return {
        outputs: switchValue(`--output ${text}: push`, fields.get('push') ?? 'false')
          ? [{ kind: 'push' }]
          : [],
        names,
      };
    case 'docker':
      return { outputs: path === '' ? [] : [{ kind: 'archive', path }], names };
    case 'oci':
      return needsPath({ kind: 'archive', path });
    case 'tar':
      return needsPath({ kind: 'files', path });
    case 'local':
      return needsPath({ kind: 'folder', path });
    default:
      throw usage(
        `--output ${text}: unknown type "${type}": use local, tar, docker, oci, image or registry`,
      );
  }
}
