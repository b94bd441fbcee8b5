/**
 * Searches a text in linear time. V8 remembers only the last 250 characters of what it looks for, so with a longer
 * one, such as `aaa…ab…aaa` in `aaa…`, it compares most of it again at each position.
 */
const MAX_NATIVE_LENGTH = 250;

export function includes(text: string, part: string): boolean {
  return part.length <= MAX_NATIVE_LENGTH ? text.includes(part) : splitAt(text, part).length > 1;
}

/** Like `text.split(separator)`. A long separator is found with the algorithm of Knuth, Morris and Pratt. */
export function splitAt(text: string, separator: string): string[] {
  if (separator.length <= MAX_NATIVE_LENGTH) return text.split(separator);
  // For each length of a partial match: how much of it still matches, if the next character doesn't.
  const fallback = new Int32Array(separator.length + 1);
  const extend = (matched: number, character: number): number => {
    let length = matched;
    while (length > 0 && separator.charCodeAt(length) !== character) length = fallback[length] ?? 0;
    return separator.charCodeAt(length) === character ? length + 1 : 0;
  };
  for (let index = 1; index < separator.length; index += 1)
    fallback[index + 1] = extend(fallback[index] ?? 0, separator.charCodeAt(index));
  const parts: string[] = [];
  let [start, matched] = [0, 0];
  for (let index = 0; index < text.length; index += 1) {
    matched = extend(matched, text.charCodeAt(index));
    if (matched < separator.length) continue;
    parts.push(text.slice(start, index + 1 - matched));
    [start, matched] = [index + 1, 0];
  }
  return [...parts, text.slice(start)];
}
