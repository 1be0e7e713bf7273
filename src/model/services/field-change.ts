import { secretCharsMin } from '../revisions/variables.ts';

/** One difference between two versions of a service. The values have their own field, so a sentence can omit them. */
export type FieldChange = {
  /** `environment.MODE`, `secret key` */
  readonly subject: string;
  /** What has happened, without any value: `changed`, `new content`. */
  readonly summary: string;
  /** `web:1 → web:2` */
  readonly values?: string;
  /** Viewers may see the values. */
  readonly isPublic?: boolean;
};

/** Who gets a sentence. `secrets`: the values of secret variables, which nobody sees. */
export type Reader = { readonly isViewer?: boolean | undefined; readonly secrets?: readonly string[] };

/** `image: web:1 → web:2`, or `command: changed` if the reader must not see the values. */
export function changeText(change: FieldChange, { isViewer, secrets = [] }: Reader = {}): string {
  const { subject, summary, values, isPublic } = change;
  const isShown = values !== undefined && (isPublic === true || isViewer !== true);
  return `${subject}: ${isShown && !hasSecret(values, secrets) ? values : summary}`;
}

function hasSecret(values: string, secrets: readonly string[]): boolean {
  // A shortened value may have only the beginning of a secret.
  const length = values.includes('…') ? secretCharsMin : Infinity;
  return secrets.some((one) => values.includes(one.slice(0, length)));
}
