import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import { decodeUnicode, type Environment } from '../base/user-text.ts';
import type { Settings } from '../init/settings.ts';
import { EnvironmentReader, type Problem, timeout } from '../init/variables.ts';
import { EndError } from '../wire/termination.ts';
import { type Complain, readAnnotations } from './annotations.ts';
import { type RenderedFile, renderSecret, UnusableSecretError } from './formats.ts';
import { type GatherParts, gather } from './gather.ts';
import {
  fileProblem,
  overlap,
  parseSecrets,
  type SecretFile,
  type SecretSource,
} from './grammar.ts';
import { KUBELET_ENV_FILE, kubeletEnvFile } from './kubelet-env.ts';
import { fieldsOf, type SecretAnswer, type Wanted } from './read-secret.ts';
import { keyOf, type SecretRequest } from './request.ts';
import { parseRestartables, type Restartable } from './restarts.ts';
import {
  parseTemplate,
  renderTemplate,
  type Template,
  TemplateError,
} from './template/template.ts';

/** What Vault has for a request; undefined if the secret is optional and does not exist. */
export type Read = (wanted: Wanted) => Promise<SecretAnswer | undefined>;

export interface PlannedFile {
  /** Relative to the credentials' folder; ends with `/` for a folder of files. */
  readonly path: string;
  /** What it needs whatever the secrets contain. */
  readonly wanted: readonly Wanted[];
  /** @throws EndError if a secret does not fit, and what `read` throws */
  render(read: Read): Promise<readonly RenderedFile[]>;
}

/** What the variables about secrets ask for. */
export interface SecretPlan {
  readonly files: readonly PlannedFile[];
  /** How often secrets without a lease are read again. */
  readonly refreshMs: number;
  /** Notified of each change of the files. */
  readonly notifyUrl: URL | undefined;
  /** Restarted after each change. */
  readonly restartables: readonly Restartable[];
}

const DEFAULT_REFRESH_MS = 5 * 60_000;

type PlanSettings = Pick<Settings, 'mode' | 'keepRenewing' | 'credentialsPath' | 'tokenFile'>;

/** Reads the variables about secrets, and the templates, and reports all problems at once. */
export function planSecrets(
  environment: Environment,
  settings: PlanSettings,
): { readonly plan: SecretPlan; readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const complain: Complain = (variable, problem) => void problems.push({ variable, problem });
  const reader = new EnvironmentReader(environment);
  const annotations = reader.text('ANNOTATIONS_PATH');
  const files = annotations
    ? planAnnotated(annotations, environment, complain)
    : planFiles(environment, reader, complain);
  const isEmpty = !annotations && files.length + problems.length === 0;
  if (isEmpty) complain('VAULT_SECRETS', 'names no file');
  if (settings.mode !== 'token') {
    complain('RETRIEVE_TOKEN', 'is false, but reading secrets requires a token');
  }
  const clash = files.find(
    ({ path }) => join(settings.credentialsPath, path) === settings.tokenFile,
  );
  if (clash !== undefined) complain('TOKEN_FILE', `is also the file of a secret, ${clash.path}`);
  const refreshMs = reader.parsed('SECRETS_REFRESH', timeout) ?? DEFAULT_REFRESH_MS;
  const notifyUrl = reader.parsed('NOTIFY_URL', ownUrl);
  const restartables = parseRestartables(environment['RESTART_CONTAINERS'] ?? '', complain);
  const refuse = (variables: readonly string[], but: string) => {
    for (const one of variables) if (reader.content(one)) complain(one, `is set, but ${but}`);
  };
  // The chart gives SECRETS_REFRESH to all annotated pods, with or without a sidecar.
  if (annotations !== undefined) {
    refuse(['VAULT_SECRETS', 'TEMPLATES_PATH'], 'the annotations name the secrets: remove it');
  } else if (!settings.keepRenewing) {
    refuse(
      ['SECRETS_REFRESH', 'NOTIFY_URL'],
      'secrets are read only once: KEEP_RENEWING is not true',
    );
  }
  return {
    plan: { files, refreshMs: Math.max(1_000, refreshMs), notifyUrl, restartables },
    problems: [...problems, ...reader.problems],
  };
}

/** The pod's own ports alone, so that the sidecar sends nothing to anything else. */
function ownUrl(text: string): URL {
  const url = URL.parse(text);
  const isOwn = ['localhost', '127.0.0.1', '[::1]'].includes(url?.hostname ?? '');
  if (url?.protocol === 'http:' && isOwn) return url;
  if (isOwn) throw new Error('supports only http, not https: use a plain port on localhost');
  throw new Error('is not an address in this pod, such as http://localhost:8080/reload');
}

function planFiles(
  environment: Environment,
  reader: EnvironmentReader,
  complain: Complain,
): PlannedFile[] {
  const delimiters = reader.text('TEMPLATE_DELIMITERS') ?? '{{ }}';
  const [left = '', right = '', ...rest] = delimiters.split(/\s+/);
  if (right === '' || rest.length > 0) {
    complain('TEMPLATE_DELIMITERS', 'is not two strings with a space between them, such as [[ ]]');
    return [];
  }
  const { files, problems } = parseSecrets(environment['VAULT_SECRETS'] ?? '', left);
  for (const { line, problem } of problems) complain('VAULT_SECRETS', `line ${line}: ${problem}`);
  const planned: PlannedFile[] = [];
  const template = (variable: string, path: string, text: string, mode?: number) => {
    try {
      planned.push(templateFile(path, mode, parseTemplate(text, { left, right }), environment));
    } catch (error) {
      // In VAULT_SECRETS, a template has a single line, which has another number there.
      const place = variable === 'VAULT_SECRETS' ? /^line 1, / : /^$/;
      complain(variable, `${sanitize(path)}: ${messageOf(error).replace(place, '')}`);
    }
  };
  for (const file of files) {
    const { path, mode, source } = file;
    if (source.kind === 'secret') planned.push(secretFile(file, source));
    else template('VAULT_SECRETS', path, source.text, mode);
  }
  const folder = reader.text('TEMPLATES_PATH');
  for (const [name, text] of folder === undefined ? [] : templatesIn(folder, complain)) {
    const other = planned.find(({ path }) => overlap(path, name));
    const problem = other === undefined ? fileProblem(name) : 'is written by VAULT_SECRETS, too';
    if (problem !== undefined) complain('TEMPLATES_PATH', `${sanitize(name)} ${problem}`);
    else template('TEMPLATES_PATH', name, text);
  }
  return planned;
}

/** A variable is planned like a file of its name. All of them together make the kubelet's file. */
function planAnnotated(
  folder: string,
  environment: Environment,
  complain: Complain,
): PlannedFile[] {
  const plan = (file: SecretFile): PlannedFile[] => {
    const { path, mode, source } = file;
    if (source.kind === 'secret') return [secretFile(file, source)];
    try {
      return [templateFile(path, mode, parseTemplate(source.text), environment)];
    } catch (error) {
      complain('the template', `for ${sanitize(path)}: ${messageOf(error)}`);
      return [];
    }
  };
  const annotated = readAnnotations(folder, environment, complain);
  const [files, variables] = [annotated.files.flatMap(plan), annotated.variables.flatMap(plan)];
  if (variables.length === 0) return files;
  const render = async (read: Read) => {
    const values: RenderedFile[] = [];
    for (const variable of variables) values.push(...(await variable.render(read)));
    return [kubeletEnvFile(values)];
  };
  const wanted = variables.flatMap((variable) => variable.wanted);
  return [...files, { path: KUBELET_ENV_FILE, wanted, render }];
}

/** Names and texts. The kubelet keeps a ConfigMap's files in folders that begin with two dots. */
function templatesIn(folder: string, complain: Complain): [string, string][] {
  try {
    const names = readdirSync(folder).filter((name) => !name.startsWith('..'));
    if (names.length === 0) complain('TEMPLATES_PATH', 'names an empty folder');
    return names.map((name) => [name, decodeUnicode(readFileSync(join(folder, name)))]);
  } catch (error) {
    complain('TEMPLATES_PATH', `names a folder that cannot be read: ${messageOf(error)}`);
    return [];
  }
}

function secretFile({ path, mode }: SecretFile, source: SecretSource): PlannedFile {
  const wanted = { request: source.request, optional: source.optional };
  return {
    path,
    wanted: [wanted],
    async render(read) {
      const answer = await read(wanted);
      if (answer === undefined) return [];
      try {
        return renderSecret(path, mode, source, fieldsOf(answer));
      } catch (error) {
        throw error instanceof UnusableSecretError ? unusable(path, error) : error;
      }
    },
  };
}

function templateFile(
  path: string,
  mode: number | undefined,
  template: Template,
  environment: Environment,
): PlannedFile {
  return {
    path,
    wanted: template.requests.map((request) => ({ request, optional: false })),
    async render(read) {
      const answerTo = async (request: SecretRequest) =>
        (await read({ request, optional: false }))?.json ?? {};
      try {
        return [{ path, mode, content: await renderTemplate(template, answerTo, environment) }];
      } catch (error) {
        throw error instanceof TemplateError ? unusable(path, error) : error;
      }
    },
  };
}

function unusable(path: string, { message }: Error): EndError {
  return new EndError('secret-unusable', `cannot write ${path}: ${message}`);
}

/** Every request once. A secret that one file needs is not optional for the others. */
export function requestsOf({ files }: SecretPlan): Wanted[] {
  const requests = new Map<string, Wanted>();
  for (const { request, optional } of files.flatMap(({ wanted }) => wanted)) {
    const key = keyOf(request);
    const known = requests.get(key);
    requests.set(key, { request, optional: optional && (known?.optional ?? true) });
  }
  return [...requests.values()];
}

/** The content of all files, and the secrets that went into them, by the `keyOf` their request. */
export interface Rendering {
  readonly files: RenderedFile[];
  readonly sources: Map<string, Wanted & { readonly answer: SecretAnswer | undefined }>;
}

/** @throws EndError */
export async function renderFiles(plan: SecretPlan, parts: GatherParts): Promise<Rendering> {
  const { files, sources }: Rendering = { files: [], sources: new Map() };
  const read: Read = async (wanted) => {
    const key = keyOf(wanted.request);
    // A template can ask for more, by what is in another secret.
    if (parts.answers.get(key) === undefined && !wanted.optional) await gather(parts, [wanted]);
    // All files get the same answer, even if its successor arrives in between.
    const { answer = parts.answers.get(key), optional = true } = sources.get(key) ?? {};
    sources.set(key, { ...wanted, optional: optional && wanted.optional, answer });
    return answer;
  };
  for (const file of plan.files) files.push(...(await file.render(read)));
  return { files, sources };
}
