/** What is in a volume or a path. `writtenMs`: its newest file, by the leader's clock; null if it has no files. */
export type DataUse = { readonly sizeBytes: number; readonly writtenMs: number | null };

/** What the nodes have answered before a change is compared. Whatever is unclear is absent. */
export type HarmFacts = {
  readonly askedMs: number;
  /** By the path, or by the name of the volume with its subpath. */
  readonly uses: ReadonlyMap<string, DataUse>;
  /** The keys of the password changes whose database accepts the present password, and rejects the new one. */
  readonly rejectedLogins: readonly string[];
  /** The services of Redis that would only read their log, and have keys that are in no log. */
  readonly withUnloggedKeys: readonly string[];
};
