// What `make lab-faults` records about one fault, or a pair. All times are those of this host's clock.

export type Span = { readonly fromMs: number; readonly toMs: number };

/** A request of the visitor, with the time at which it was sent. */
export type Visit = {
  readonly atMs: number;
  readonly node: string;
  readonly kind: 'small' | 'large' | 'write';
  readonly error: string | null;
  /** The row that the shop has confirmed. */
  readonly row?: string;
};

/** A request for the health path, with the time at which it was sent. */
export type HealthCheck = { readonly atMs: number; readonly node: string; readonly isPassed: boolean };

/** The nodes that DNS has named for the shop, and for how long a visitor may use that answer. */
export type DnsAnswer = {
  readonly atMs: number;
  readonly nodes: readonly string[];
  readonly ttlMs: number;
};

/** The fields of a problem in `flotilla status --format json` that every release since 0.3.0 has. */
export type Problem = {
  readonly id: string;
  readonly subject: { readonly name: string };
  readonly projectName?: string | null;
  readonly serviceName?: string;
  readonly cause: string;
  readonly fix: string;
  /** Missing in version 0.3.0. */
  readonly actions?: readonly { readonly command: string; readonly operation: string }[];
};

/** A run of `flotilla status`. `problems` is null if it has printed no list. */
export type StatusSample = Span & {
  readonly node: string;
  readonly problems: readonly Problem[] | null;
};

/** A notice in a message to the webhook, with the time of its arrival. */
export type Notice = {
  readonly atMs: number;
  readonly event: string;
  readonly id: string;
  readonly subject: string;
  readonly text: string;
};

/** `error` is null if the command has succeeded. */
export type CommandRun = Span & { readonly command: string; readonly error: string | null };

export type Observations = {
  readonly visits: readonly Visit[];
  readonly healthChecks: readonly HealthCheck[];
  /** Also those from before the fault. None if the release keeps no records. */
  readonly dnsAnswers: readonly DnsAnswer[];
  readonly samples: readonly StatusSample[];
  /** Also the notices and heartbeats from before the fault. */
  readonly notices: readonly Notice[];
  readonly heartbeatsMs: readonly number[];
};

export type Timeline = Observations & {
  /** The fault lasts from `beganMs` to `endedMs`, and the observations end at `closedMs`. */
  readonly beganMs: number;
  readonly endedMs: number;
  readonly closedMs: number;
  readonly isHarmless: boolean;
  readonly isPair: boolean;
  /** The services and nodes of which `status` has to name one. */
  readonly culprits: readonly string[];
  /** From the beginning of a node's shutdown or power cut, until its daemon answers again. */
  readonly downtimes: readonly (Span & { readonly node: string })[];
  /** While a node runs, but can't serve. */
  readonly disabled: readonly (Span & { readonly node: string })[];
  /** The problems that an earlier fault has left. */
  readonly oldProblemIds: readonly string[];
  readonly fix: (CommandRun & { readonly problemId: string }) | null;
  /** `up --wait`, after the fault. */
  readonly up: CommandRun | null;
  /** The confirmed rows that the database lacks afterwards. */
  readonly lostRows: readonly string[];
};
