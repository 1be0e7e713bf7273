/** The application that a rehearsal makes. `id`: six hexadecimal digits. */
export function rehearsalName(original: string, id: string): string {
  return `${original.slice(0, 30)}-rehearsal-${id}`;
}

export function isRehearsalName(name: string): boolean {
  return /-rehearsal-[0-9a-f]{6}$/.test(name);
}
