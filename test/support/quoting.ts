/**
 * Lets a long test match a message by its words. test/unit/docs/quotations.test.ts finds each call, and fails when the
 * source no longer has those words, so a reworded message is noticed by `make test` instead of at night.
 *
 * Prefer a reason, a field or an exit code, then `messageFor` or a constant of the code.
 */

/**
 * Joins the parts into one pattern, which has the flags of all of them:
 *
 *     quoting('src/cli/cleanup/cluster.ts', 'have pods', /.*: busy\./s)
 *
 * All arguments must be literals, because the unit test reads them without running the long test.
 * @param _source the file or files that have the message, from the project's root. Only the unit test reads them.
 * @param parts strings for the words of the source, and patterns for the data and the gaps between them
 */
export function quoting(
  _source: string | readonly string[],
  ...parts: readonly (string | RegExp)[]
): RegExp {
  const patterns = parts.map((part) => (typeof part === 'string' ? literally(part) : part));
  const flags = new Set(patterns.flatMap((pattern) => pattern.flags.split('')));
  return new RegExp(patterns.map(({ source }) => source).join(''), [...flags].join(''));
}

/** Matches exactly this text, anywhere. */
export function literally(text: string): RegExp {
  return new RegExp(RegExp.escape(text));
}
