/** `my-blog` for `My Blog`: a name has only lowercase letters, digits, hyphens and underscores. */
export function applicationNameOf(typed: string): string {
  return typed
    .normalize('NFKD')
    .replace(/\p{Mark}/gu, '')
    .toLowerCase()
    .replace(/^[^a-z0-9]+|[^a-z0-9_-]+$/g, '')
    .replace(/[^a-z0-9_-]+/g, '-');
}
