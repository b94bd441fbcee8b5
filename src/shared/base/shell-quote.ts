/** Returns the text as one word of a POSIX shell, in which no character has a special meaning. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** Joins words into a shell command, with quotes where they are needed. */
export function shellCommand(...words: readonly string[]): string {
  return words.map((word) => (/^[\w./-]+$/.test(word) ? word : quoted(word))).join(' ');
}
