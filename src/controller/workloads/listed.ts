const MAX_LISTED = 3;
/** Two such lists still leave room in an Event for the rest of the message. */
const MAX_LENGTH = 300;

/** Returns a phrase such as `a and b` or `a, b, c and 2 more`, with fewer texts if they are long. */
export function listed(texts: readonly string[]): string {
  const all = [...new Set(texts)];
  const shown = all.slice(0, MAX_LISTED);
  while (shown.length > 1 && shown.join(', ').length > MAX_LENGTH) shown.pop();
  const more = all.length - shown.length;
  const last = more > 0 ? `${more} more` : (shown.pop() ?? '');
  return shown.length > 0 ? `${shown.join(', ')} and ${last}` : last;
}
