/** Errors that have two parts: a message for the writer's log, and details that any pod may see. */
import { TemplateError } from '../pod/secrets/template/template.ts';
import { UnusableSecretError } from '../pod/secrets/write/render.ts';
import type { EntryDetails } from '../shared/wire/entry-problem.ts';
import type { EntryCause } from '../shared/wire/problems/writer-causes.ts';
import { InitError } from '../shared/wire/termination.ts';

type Details = Pick<EntryDetails, 'cause' | 'dataKey' | 'field'>;

/** An entry's content can't be made. */
export class EntryError extends InitError {
  readonly original: InitError;
  readonly details: Details;
  readonly trace: Trace;

  constructor(original: InitError, details: Details, trace: Trace = {}) {
    super(original.reason, original.diagnosis);
    this.original = original;
    this.details = details;
    this.trace = trace;
  }
}

/** What the requests for one source have been. */
export interface Trace {
  /** A template has computed a path or an argument, so the error's message may hold a part of a secret. */
  isComputed?: true;
  /** The path that Vault has not served, and its answer. */
  refusal?: { readonly path: string; readonly words: string };
}

export function unusable(
  cause: EntryCause,
  text: string,
  dataKey?: string,
  field?: string,
): EntryError {
  return new EntryError(new InitError('secret-unusable', text), { cause, dataKey, field });
}

/** Adds the details to an error from rendering one source. Any error but an InitError is a bug, and stays as it is. */
export function inSource(error: unknown, dataKey: string | undefined, trace: Trace): unknown {
  if (error instanceof EntryError)
    return new EntryError(error.original, { ...error.details, dataKey }, trace);
  if (!(error instanceof InitError)) return error;
  const { cause, diagnosis } = error;
  const field = cause instanceof TemplateError ? cause.missingName : diagnosis.mistakes?.[0]?.field;
  return new EntryError(error, { cause: causeOf(error), dataKey, field }, trace);
}

function causeOf({ cause, diagnosis }: InitError): EntryCause | undefined {
  if (cause instanceof TemplateError) return 'template-failed';
  if (cause instanceof UnusableSecretError) return 'invalid-value';
  return diagnosis.mistakes?.[0]?.field === undefined ? undefined : 'missing-field';
}

/** The API server has rejected a request for a Secret. */
export class RejectedError extends Error {
  readonly details: Details;

  constructor(message: string, details: Details) {
    super(message);
    this.details = details;
  }
}
