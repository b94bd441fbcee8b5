/** Without the lookbehind, a run of slashes inside the text would take quadratic time. */
export function withoutFinalSlashes(text: string): string {
  return text.replace(/(?<!\/)\/+$/, '');
}

export function trimSlashes(text: string): string {
  return withoutFinalSlashes(text).replace(/^\/+/, '');
}
