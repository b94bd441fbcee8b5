import { escapeControls } from './sanitize.ts';

/** Returns the text as one word of a POSIX shell, in which no character has a special meaning. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** Joins words into a shell command, with quotes where they are needed. */
export function shellCommand(...words: readonly string[]): string {
  return words.map((word) => (/^[\w./-]+$/.test(word) ? word : quoted(word))).join(' ');
}

/**
 * Like `quoted`, for a command that is printed to a terminal. Text with a control character becomes `$'…'` with
 * escapes, which bash and zsh turn back into the same bytes.
 */
export function quotedForTerminal(text: string): string {
  if (escapeControls(text) === text) return quoted(text);
  const escaped = text.replace(/[^ -~]|['\\]/gu, (character) =>
    Buffer.from(character).toString('hex').replace(/../g, '\\x$&'),
  );
  return `$'${escaped}'`;
}
