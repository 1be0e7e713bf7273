/** Whether some containers have failed with this code, and all other failures are containers that wait for them. */
export function isOnlyCause(code: string, errors: readonly { readonly code: string }[]): boolean {
  const codes = new Set(errors.map((one) => one.code));
  codes.delete('CLUSTER_DEPENDENCY_FAILED');
  return codes.size === 1 && codes.has(code);
}
