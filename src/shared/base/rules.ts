/** What a rule returns: a result, if the rule applies. */
export type Maybe<Result> = Result | false | undefined;

/** Returns the result of the first rule that applies. */
export function firstOf<Input, Result extends object>(
  rules: readonly ((input: Input) => Maybe<Result>)[],
  input: Input,
): Result | undefined {
  for (const rule of rules) {
    const result = rule(input);
    if (result) return result;
  }
  return undefined;
}
