/**
 * Renders the files and environment variables that a pod asks for from Vault's answers, and keeps the last value of any
 * that fails. A pod asks for each with a template, or with a line of its settings such as `NAME = PATH#FIELD`.
 */

import type { Clock } from '../../../shared/base/clock.ts';
import { nearestName } from '../../../shared/base/nearest-name.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { diagnose } from '../../../shared/wire/diagnosis.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { LocalProblem } from '../../base/problems.ts';
import type { IssuingVault } from '../../credential/credential-files.ts';
import { type SecretPlan, secretsRequestedBy } from '../plan/plan.ts';
import type { PlannedFile } from '../plan/planned-file.ts';
import { fieldsOf, kvVersionOf, type SecretAnswer } from '../read/answer.ts';
import { caExpiryOf, caProblems } from '../read/ca-expiry.ts';
import { suggestPath } from '../read/engine.ts';
import type { SecretReader } from '../read/reader.ts';
import {
  namesVersion,
  type RequestedSecret,
  requestKey,
  type SecretRequest,
  typedPath,
} from '../read/request.ts';
import { renderTemplate, TemplateError, type Upcoming } from '../template/template.ts';
import {
  kubeletLine,
  MissingFieldError,
  type RenderedFile,
  renderSecret,
  UnusableSecretError,
} from './render.ts';

/** A secret from which an output was rendered. */
export interface OutputSource extends RequestedSecret {
  /** Undefined for an optional secret that does not exist. */
  readonly answer: SecretAnswer | undefined;
}

/** The rendered result of one line or template: a file, a folder or a variable. Each output can fail independently. */
export interface Output {
  readonly name: string;
  readonly isVariable: boolean;
  /** A variable is represented as one file named after it. The list is empty if an optional secret does not exist. */
  readonly files: readonly RenderedFile[];
  readonly sources: readonly OutputSource[];
  /** Why the output could not be rendered. If this is set, `files` is empty and `sources` may be incomplete. */
  readonly error?: InitError;
}

export interface OutputDeps {
  readonly plan: Pick<SecretPlan, 'files'>;
  readonly reader: SecretReader;
  readonly environment: Environment;
  /** Called for each output that has been rendered. If it throws an InitError, the output fails. */
  readonly onRender?: (output: Output) => void;
}

type PlannedOutput = PlannedFile & Pick<Output, 'name' | 'isVariable'>;

/** Flattens a plan into one list of files and variables. */
function plannedOutputs(plan: OutputDeps['plan']): PlannedOutput[] {
  return plan.files.flatMap((file) =>
    file.source.kind === 'variables'
      ? file.source.variables.map((variable) => named(variable, true))
      : named(file, false),
  );
}

function named(file: PlannedFile, isVariable: boolean): PlannedOutput {
  const name = file.source.kind === 'volume' ? `volume ${file.source.name}` : file.path;
  return { ...file, name, isVariable };
}

/** Returns the part of the plan from which these outputs are made. */
export function planOf(plan: SecretPlan, outputs: readonly Output[]): SecretPlan {
  const files = plan.files.flatMap((file) => {
    const { source } = file;
    if (source.kind !== 'variables') return findOutput(outputs, named(file, false)) ? file : [];
    const variables = source.variables.filter((one) => findOutput(outputs, named(one, true)));
    return { ...file, source: { ...source, variables } };
  });
  return { ...plan, files };
}

/** Finds an output by its name and kind, because a file and a variable can have the same name. */
export function findOutput(
  outputs: readonly Output[],
  { name, isVariable }: Pick<Output, 'name' | 'isVariable'>,
): Output | undefined {
  return outputs.find((output) => output.name === name && output.isVariable === isVariable);
}

/**
 * Puts the answer for a secret into the reader, or throws an InitError.
 * @param upcoming lists the KV secrets that a template needs next, for a caller that has a pool to read them ahead
 */
type Load = (requested: RequestedSecret, upcoming: Upcoming) => Promise<void>;

/**
 * Renders all outputs from the reader's latest answers, and reads any secret that the reader does not have yet.
 */
export async function renderOutputs(
  deps: OutputDeps,
  load: Load = (requested) => deps.reader.load(requested),
): Promise<Output[]> {
  const { plan, reader } = deps;
  // All outputs use the same answer for a secret, even if a newer one arrives during rendering.
  const answers = new Map<string, SecretAnswer | undefined>();
  const outputs: Output[] = [];
  for (const planned of plannedOutputs(plan)) {
    const { name, isVariable } = planned;
    const sources = new Map<string, OutputSource>();
    const read: ReadSecret = async ({ request, optional, inTemplate }, upcoming) => {
      const key = requestKey(request);
      // The secret may not have been read yet: a template can compute a path from another secret, and the annotations
      // can change between two runs of the sidecar.
      if (optional ? !reader.answers.has(key) : reader.answers.get(key) === undefined) {
        await load(
          { request, optional },
          (accepts) => upcoming?.((next) => isConfirmedKvRead(reader, next) && accepts(next)) ?? [],
        );
      }
      const answer = answers.get(key) ?? reader.answers.get(key);
      answers.set(key, answer);
      sources.set(key, {
        request,
        optional: optional && (sources.get(key)?.optional ?? true),
        inTemplate: inTemplate || sources.get(key)?.inTemplate === true,
        answer,
      });
      return answer;
    };
    try {
      const files = await renderOutput(planned, read, deps);
      // The result is discarded. `kubeletLine` is called only because it throws if the kubelet could not read the
      // value.
      if (isVariable) for (const file of files) kubeletLine(file);
      const output = { name, isVariable, files, sources: [...sources.values()] };
      deps.onRender?.(output);
      outputs.push(output);
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      outputs.push({ name, isVariable, files: [], sources: [...sources.values()], error });
    }
  }
  return outputs;
}

/** Any other request might create a lease. */
function isConfirmedKvRead({ mounts }: SecretReader, { path, args }: SecretRequest): boolean {
  return !args && mounts.cached(path)?.kvVersion !== undefined;
}

/** Resolves with undefined for an optional secret that does not exist. */
type ReadSecret = (
  requested: RequestedSecret,
  upcoming?: Upcoming,
) => Promise<SecretAnswer | undefined>;

async function renderOutput(
  file: PlannedFile,
  read: ReadSecret,
  deps: OutputDeps,
): Promise<RenderedFile[]> {
  const { source, reference } = file;
  if (source.kind === 'volume') {
    // As in a projected volume, the last source wins if two have a file of the same name.
    const byPath = new Map<string, RenderedFile>();
    for (const part of source.files) {
      for (const rendered of await renderOutput(part, read, deps))
        byPath.set(rendered.path, rendered);
    }
    return [...byPath.values()];
  }
  try {
    for (const secret of reference ? secretsRequestedBy(file) : [])
      if ((await read(secret)) === undefined) return [];
    return await renderFile(file, read, deps);
  } catch (error) {
    throw toInitError(reference?.name ?? file.path, error);
  }
}

async function renderFile(
  { path, mode, source, reference }: PlannedFile,
  read: ReadSecret,
  { reader, environment }: OutputDeps,
): Promise<RenderedFile[]> {
  if (source.kind === 'template') {
    const readAnswer = (request: SecretRequest, upcoming?: Upcoming) =>
      read({ request, optional: false, inTemplate: true }, upcoming);
    const readJson = async (request: SecretRequest, upcoming: Upcoming) =>
      (await readAnswer(request, upcoming))?.json ?? {};
    const name = sanitize(reference?.name ?? path);
    const warn = (request: SecretRequest, message: string) =>
      reader.warnOnce(request.path, `${name}: ${message}`, name);
    try {
      const variables = withConnection(environment, reader.access.issuer);
      const content = await renderTemplate(source.template, readJson, variables, warn);
      return [{ path, mode, content }];
    } catch (error) {
      const missing = error instanceof TemplateError ? error.missingField : undefined;
      const answer = missing && (await readAnswer(missing.request));
      throw missing && answer ? missingField(missing.request, answer, missing.name) : error;
    }
  }
  const answer = source.kind === 'secret' && (await read(source));
  if (!answer) return [];
  // Other engines send null for a field that doesn't apply, such as the session token of an AWS IAM user. Nobody can
  // give such a field a value.
  const acceptsNull = source.acceptsNull || kvVersionOf(answer) === undefined;
  try {
    return renderSecret(path, mode, { ...source, acceptsNull }, fieldsOf(answer));
  } catch (error) {
    if (!(error instanceof MissingFieldError)) throw error;
    if (reference?.optional) return [];
    throw missingField(source.request, answer, error.field, {
      isListed: source.isListed,
      isKey: reference !== undefined,
      isNull: error.isNull,
    });
  }
}

/** The error names only a field that resembles the missing one, because the other names may be sensitive. */
function missingField(
  request: SecretRequest,
  answer: SecretAnswer,
  field: string,
  {
    isListed,
    isKey,
    isNull,
  }: Partial<Record<'isListed' | 'isKey' | 'isNull', boolean | undefined>> = {},
): InitError {
  // A path to a secret's metadata can be read too, but lacks the secret's fields.
  const meantPath = suggestPath(answer.request.path, answer.engine);
  const canBeAdded = kvVersionOf(answer) !== undefined && !namesVersion(request) && !meantPath;
  return new InitError(
    'secret-unusable',
    diagnose({
      kind: canBeAdded ? `missing-${isKey ? 'key' : 'field'}` : 'unknown-field',
      name: isListed && !meantPath ? field : undefined,
      path: typedPath(request),
      field,
      ...(isNull
        ? { found: 'null' }
        : { suggestion: meantPath ?? nearestName(field, Object.keys(fieldsOf(answer))) }),
    }),
  );
}

/** An error whose message names the file, variable or Secret that has failed. */
export class OutputError extends InitError {
  readonly output: string;

  constructor(output: string, message: string, cause: Error) {
    super('secret-unusable', message, { cause });
    this.output = output;
  }
}

/** Says which file, variable or Secret has failed. An unknown error is a bug, and is rethrown. */
function toInitError(name: string, error: unknown): InitError {
  if (error instanceof TemplateError)
    return new OutputError(name, `the template for ${name}, ${error.message}`, error);
  if (error instanceof UnusableSecretError)
    return new OutputError(name, `cannot write ${name}: ${error.message}`, error);
  if (!(error instanceof InitError)) throw error;
  const [mistake] = error.diagnosis.mistakes ?? [];
  return mistake?.kind === 'missing-secret'
    ? new InitError(error.reason, diagnose({ ...mistake, name }))
    : error;
}

/**
 * Replaces each failed output with its last value. If one output of a new credential fails, all outputs of that
 * credential keep their last values: a new user with the old password, or a new certificate with the old key, would
 * break an app that still works.
 */
export function keepLastValues(rendered: readonly Output[], last: readonly Output[]): Output[] {
  const inUse = new Set(answersIn(last));
  const isNewCredential = (answer: SecretAnswer) =>
    !inUse.has(answer) &&
    (answer.lifetime.kind === 'leased' || answer.lifetime.kind === 'expiring');
  // A credential is withheld only if a failed output was made entirely from new credentials. A template that also reads
  // other secrets may have failed because of those secrets.
  const failed = rendered.filter(
    (output) => output.error && answersIn([output]).every(isNewCredential),
  );
  const withheld = new Set(answersIn(failed));
  return rendered.map((output) => {
    const { error, ...withoutError } = output;
    const keepsLastValue =
      error !== undefined || answersIn([output]).some((answer) => withheld.has(answer));
    return (keepsLastValue ? findOutput(last, output) : undefined) ?? withoutError;
  });
}

export function answersIn(outputs: readonly Output[]): SecretAnswer[] {
  return outputs.flatMap(({ sources }) => sources.flatMap(({ answer }) => answer ?? []));
}

/** Returns a warning for each output with a certificate whose CA is going to expire. */
export function caProblemsIn(outputs: readonly Output[], clock: Clock): LocalProblem[] {
  return outputs.flatMap((output) =>
    caProblems(output.name, caExpiryOf(answersIn([output])), clock),
  );
}

/** Returns the files to write. The variables are combined into the files from which the kubelet reads them. */
export function filesOf(plan: SecretPlan, outputs: readonly Output[]): RenderedFile[] {
  const envFiles = plan.files.flatMap(({ path, mode, source }) => {
    if (source.kind !== 'variables') return [];
    const lines = source.variables
      .flatMap(({ path: name }) => findOutput(outputs, { name, isVariable: true })?.files ?? [])
      .map((variable) => kubeletLine(variable));
    return { path, mode, content: lines.join('') };
  });
  return [...outputs.flatMap((output) => (output.isVariable ? [] : output.files)), ...envFiles];
}

export function hasSameContent(first: Output, second: Output): boolean {
  const isSame = ({ path, content }: RenderedFile, index: number) =>
    second.files[index]?.path === path && areSameBytes(content, second.files[index].content);
  return first.files.length === second.files.length && first.files.every(isSame);
}

/** Makes a copy only if the types differ, as they can for a file that was restored from the saved state. */
function areSameBytes(first: string | Buffer, second: string | Buffer): boolean {
  if (typeof first !== 'string')
    return first.equals(typeof second === 'string' ? Buffer.from(second) : second);
  return typeof second === 'string' ? first === second : areSameBytes(second, first);
}

/** An app that calls Vault needs these two, also if they have come from a push or from a file. */
function withConnection(environment: Environment, issuer: IssuingVault | undefined): Environment {
  return { VAULT_ADDR: issuer?.address, VAULT_CACERT_BYTES: issuer?.ca(), ...environment };
}
