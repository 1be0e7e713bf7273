/** The fields of each kind of fact. All of them are strings. */
type FieldsOfKind = {
  'no-such': 'type' | 'name';
  /** The message begins like that of `no-such`, and goes on with a reason. */
  'not-pulled': never;
  'not-in-registry': 'name' | 'reason';
  'manifest-missing': never;
  'image-missing': 'name';
  'image-in-use': 'name' | 'users';
  'bad-image-name': 'reason';
  'bad-container-name': never;
  'bad-volume-name': 'name';
  'bad-project-name': 'name' | 'rule';
  'bad-archive': 'reason';
  'bad-json': never;
  'bad-field': 'path' | 'reason';
  'bad-value': 'key' | 'value' | 'reason';
  'port-published': never;
  'port-in-use': 'address' | 'port' | 'user';
  'port-unpublished': 'container' | 'port';
  'network-exists': 'name' | 'owner';
  'network-reserved': 'name';
  'subnet-overlaps': never;
  'rules-refused': never;
  'etcd-unreachable': 'reason';
  /** This member lacks entries that it has acknowledged to the leader. */
  'log-lost': never;
  /** No node can take a task, but this one could if it weren't down. */
  'fits-lost-node': 'nodeId';
  'name-taken': 'name' | 'taker';
  'name-shared': 'service' | 'name';
  'container-paused': 'name';
  'container-running': 'name';
  'no-container': 'service';
  'no-exec-command': never;
  /** `image` is empty for `exec`. */
  'program-missing': 'container' | 'program' | 'image';
  'not-executable': never;
  'cpus-missing': never;
  'mount-source-missing': 'path';
  'path-missing': 'container' | 'path';
  'run-failed': 'command' | 'exitCode';
  /** The hint is the command that shows the container's output. */
  'see-logs': 'container';
  'no-compose-file': 'directory';
  'variable-unset': 'name';
  'variable-required': 'name';
  'content-unset': 'type' | 'name' | 'variable';
  'env-file-missing': 'path';
  /** The file `.env` of the project, whose variables can be stored instead. */
  'dotenv-missing': 'path';
  'unknown-key': 'key' | 'path';
  'undefined-name': 'service' | 'type' | 'name';
  'undefined-dependency': 'service' | 'name' | 'reason';
  'no-image': 'service';
  'dependency-cycle': 'cycle';
  'unknown-flag': 'flag';
  'unknown-command': 'parent' | 'name';
  'permit-missing': 'permit' | 'advice';
  /** The hint names a flag or a variable, for which a form has a field. */
  'wrong-input': 'input';
};

type FactOf<Kind extends keyof FieldsOfKind> = { readonly kind: Kind } & Readonly<
  Record<FieldsOfKind[Kind], string>
>;

/**
 * What the message of an error says, as data. An error has a fact if another part words it differently, as Docker's
 * API and the web UI do, or if a decision needs more than its code.
 */
export type ErrorFact = { [Kind in keyof FieldsOfKind]: FactOf<Kind> }[keyof FieldsOfKind];

export type Worded = { readonly message: string; readonly fact?: ErrorFact | undefined };

/** Other words for some kinds of facts. Each function also gets our own message. */
export type Wordings = {
  readonly [Kind in keyof FieldsOfKind]?: (fact: FactOf<Kind>, message: string) => string | undefined;
};

export function wordingOf({ fact, message }: Worded, wordings: Wordings): string | undefined {
  if (fact === undefined || !Object.hasOwn(wordings, fact.kind)) return undefined;
  return wordings[fact.kind]?.(fact as never, message);
}

/** NOTE: the sender may be newer, and have further kinds. */
export function isErrorFact(value: unknown): value is ErrorFact {
  return (
    typeof value === 'object' &&
    value !== null &&
    'kind' in value &&
    Object.values(value).every((one) => typeof one === 'string')
  );
}

export function noSuch(
  type: string,
  name: string,
): { readonly message: string; readonly fact: ErrorFact } {
  return { message: `no such ${type}: ${name}`, fact: { kind: 'no-such', type, name } };
}

export function wrongInput(input: string | undefined): ErrorFact | undefined {
  return input === undefined ? undefined : { kind: 'wrong-input', input };
}

export function seeLogs(container: string): { readonly hint: string; readonly fact: ErrorFact } {
  return { hint: `flotilla logs ${container}`, fact: { kind: 'see-logs', container } };
}
