import { sanitize } from '../../../shared/base/sanitize.ts';

/** An error in the arguments or files that `inject`, `check` or `convert` was given. The message tells the user what to do. */
export class InputError extends Error {
  override readonly name = 'InputError';
  /** The line of an error in the syntax of YAML. */
  readonly line: number | undefined;

  constructor(message: string, options?: ErrorOptions & { readonly line?: number }) {
    super(message, options);
    this.line = options?.line;
  }
}

/** Nothing is cut off, because a chart's message often ends with the remedy. */
export function formatInputError(outcome: string, { message }: InputError): string {
  const lines = message
    .split(/\n+/)
    .map((line) => `  ${sanitize(line, [], Number.POSITIVE_INFINITY)}\n`);
  return `error: ${outcome}\n${lines.join('')}`;
}

/** The program that renders an input is not installed. */
export class MissingProgramError extends InputError {}

/** YAML that breaks a rule which kubectl and Helm don't enforce, or that has an unclosed quote or bracket. */
export class StrictYamlError extends InputError {}
