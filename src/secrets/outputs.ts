import { sanitize } from '../base/sanitize.ts';
import type { Environment } from '../base/user-text.ts';
import { InitError } from '../wire/termination.ts';
import { KUBELET_ENV_FILE } from './annotations.ts';
import { fieldsOf, type SecretAnswer } from './answer.ts';
import type { SecretSource } from './grammar.ts';
import type { PlannedFile, SecretPlan } from './plan.ts';
import { didYouMean } from './read-errors.ts';
import type { SecretReader } from './reader.ts';
import {
  kubeletLine,
  MissingFieldError,
  type RenderedFile,
  renderSecret,
  UnusableSecretError,
} from './render.ts';
import { type RequestedSecret, requestKey, type SecretRequest } from './request.ts';
import { renderTemplate, TemplateError } from './template/template.ts';

/** A secret that went into an output. */
export interface OutputSource extends RequestedSecret {
  /** Undefined for an optional secret that does not exist. */
  readonly answer: SecretAnswer | undefined;
}

/** What one line or template has become: a file, a folder or a variable. Each can fail without the others. */
export interface Output {
  readonly name: string;
  readonly isVariable: boolean;
  /** A variable is like a file of its name. There is none for an optional secret that does not exist. */
  readonly files: readonly RenderedFile[];
  readonly sources: readonly OutputSource[];
  /** Why it could not be rendered. Its files are then missing, and some of its sources may be. */
  readonly error?: InitError;
}

export interface OutputParts {
  readonly plan: SecretPlan;
  readonly reader: SecretReader;
  readonly environment: Environment;
}

/** The files and variables of a plan, in one list. */
function plannedOutputs(plan: SecretPlan): (PlannedFile & Pick<Output, 'name' | 'isVariable'>)[] {
  const named = (file: PlannedFile, isVariable: boolean) => ({
    ...file,
    name: file.path,
    isVariable,
  });
  return plan.files.flatMap((file) =>
    file.source.kind === 'variables'
      ? file.source.variables.map((one) => named(one, true))
      : named(file, false),
  );
}

/** Finds an output by its name. A file and a variable can have the same one. */
export function findOutput(
  outputs: readonly Output[],
  { name, isVariable }: Pick<Output, 'name' | 'isVariable'>,
): Output | undefined {
  return outputs.find((one) => one.name === name && one.isVariable === isVariable);
}

/**
 * Renders all outputs from the reader's latest answers.
 * @param deadlineAt until then, a request that only a template's result calls for is repeated; without it, never
 */
export async function renderOutputs(parts: OutputParts, deadlineAt?: number): Promise<Output[]> {
  const { plan, reader } = parts;
  // All outputs get the same answer, even if its successor arrives in between.
  const answers = new Map<string, SecretAnswer | undefined>();
  const outputs: Output[] = [];
  for (const planned of plannedOutputs(plan)) {
    const { name, isVariable } = planned;
    const sources = new Map<string, OutputSource>();
    const read = async (request: SecretRequest, optional: boolean) => {
      const key = requestKey(request);
      // A template can ask for more, by what is in another secret, and annotations can change between two runs.
      if (optional ? !reader.answers.has(key) : reader.answers.get(key) === undefined) {
        await reader.readAll([{ request, optional }], deadlineAt);
      }
      const answer = answers.get(key) ?? reader.answers.get(key);
      answers.set(key, answer);
      sources.set(key, {
        request,
        optional,
        inTemplate: planned.source.kind === 'template',
        answer,
      });
      return answer;
    };
    try {
      const files = await renderOne(planned, read, parts);
      // This throws for a value that the kubelet cannot read.
      if (isVariable) files.map(kubeletLine);
      outputs.push({ name, isVariable, files, sources: [...sources.values()] });
    } catch (cause) {
      const error = explain(name, cause);
      outputs.push({ name, isVariable, files: [], sources: [...sources.values()], error });
    }
  }
  return outputs;
}

async function renderOne(
  { path, mode, source }: PlannedFile,
  read: (request: SecretRequest, optional: boolean) => Promise<SecretAnswer | undefined>,
  { reader, environment }: OutputParts,
): Promise<RenderedFile[]> {
  if (source.kind === 'template') {
    const readJson = async (request: SecretRequest) => (await read(request, false))?.json ?? {};
    const warn = (request: SecretRequest, message: string) =>
      reader.warnOnce(request.path, message);
    const content = await renderTemplate(source.template, readJson, environment, warn);
    return [{ path, mode, content }];
  }
  const answer = source.kind === 'secret' && (await read(source.request, source.optional));
  if (!answer) return [];
  try {
    return renderSecret(path, mode, source, fieldsOf(answer));
  } catch (error) {
    if (!(error instanceof UnusableSecretError)) throw error;
    // A secret's metadata exists as well, but lacks its fields.
    const advice =
      didYouMean(answer.request.path, answer.engine).trim() || fieldAdvice(path, source, error);
    throw advice === '' ? error : new UnusableSecretError(`${error.message}: ${advice}`);
  }
}

/** A line `A, B = PATH` shows no field that its author could correct. */
function fieldAdvice(name: string, { field, request }: SecretSource, error: Error): string {
  if (field !== name || !(error instanceof MissingFieldError)) return '';
  return `give it the line ${name} = ${sanitize(request.path)}#${error.meant ?? 'FIELD'}`;
}

/** @throws an error that is a bug */
function explain(name: string, error: unknown): InitError {
  if (error instanceof InitError) return error;
  if (!(error instanceof UnusableSecretError || error instanceof TemplateError)) throw error;
  return new InitError('secret-unusable', `cannot write ${name}: ${error.message}`);
}

/**
 * Gives each output that has failed its last value. If a new credential does not fit, all of its outputs keep theirs:
 * a user without its password, or a certificate without its key, would break an app that still works.
 * @throws InitError of the first output that has failed, if there are no last values
 */
export function keepLastValues(rendered: readonly Output[], last: readonly Output[]): Output[] {
  const inUse = new Set(answersIn(last));
  const isNewCredential = (answer: SecretAnswer) =>
    !inUse.has(answer) &&
    (answer.lifetime.kind === 'leased' || answer.lifetime.kind === 'expiring');
  // A template that also reads other secrets may have failed because of those.
  const unfit = rendered.filter((one) => one.error && answersIn([one]).every(isNewCredential));
  const withheld = new Set(answersIn(unfit));
  return rendered.map((output) => {
    const { error, ...withoutError } = output;
    if (error !== undefined && last.length === 0) throw error;
    const isKept = error !== undefined || answersIn([output]).some((one) => withheld.has(one));
    return (isKept ? findOutput(last, output) : undefined) ?? withoutError;
  });
}

export function answersIn(outputs: readonly Output[]): SecretAnswer[] {
  return outputs.flatMap(({ sources }) => sources.flatMap(({ answer }) => answer ?? []));
}

/** The files to write. All variables together make the kubelet's file. */
export function filesOf(outputs: readonly Output[]): RenderedFile[] {
  const files = outputs.flatMap((output) => (output.isVariable ? [] : output.files));
  const variables = outputs.filter(({ isVariable }) => isVariable);
  if (variables.length === 0) return files;
  const content = variables.flatMap((variable) => variable.files.map(kubeletLine)).join('');
  return [...files, { path: KUBELET_ENV_FILE, mode: 0o400, content }];
}

export function hasSameContent(one: Output, other: Output): boolean {
  const isSame = ({ path, content }: RenderedFile, at: number) =>
    other.files[at]?.path === path &&
    Buffer.from(content).equals(Buffer.from(other.files[at].content));
  return one.files.length === other.files.length && one.files.every(isSame);
}
