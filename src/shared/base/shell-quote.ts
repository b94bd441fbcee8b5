/** Returns the text as one word of a POSIX shell, in which no character has a special meaning. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
