import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import { decodeUnicode, type Environment } from '../base/user-text.ts';
import { hasSidecar, type Settings } from '../init/settings.ts';
import { EnvironmentReader, type Problem, parseTimeout } from '../init/variables.ts';
import { agentRootOf, usesPlainFiles } from './agent-files.ts';
import {
  KUBELET_ENV_FILE,
  RESERVED_FILES,
  type ReportProblem,
  readAnnotations,
} from './annotations.ts';
import { parseRestartableContainers, type RestartableContainer } from './app-probe.ts';
import {
  fileProblem,
  overlap,
  parseSecrets,
  type SecretFile,
  type SecretSource,
} from './grammar.ts';
import { mergeRequested, type RequestedSecret } from './request.ts';
import type { Delimiters } from './template/scan.ts';
import { parseTemplate, type Template } from './template/template.ts';

export interface PlannedFile extends Omit<SecretFile, 'source'> {
  readonly source:
    | SecretSource
    | { readonly kind: 'template'; readonly template: Template }
    | { readonly kind: 'variables'; readonly variables: readonly PlannedFile[] };
}

/** What the variables about secrets ask for. */
export interface SecretPlan {
  readonly files: readonly PlannedFile[];
  /** Set if the files are written as the Vault Agent writes them. Those with absolute paths go below this folder. */
  readonly agentRoot: string | undefined;
  /** Notified of each change of the files. */
  readonly notifyUrl: URL | undefined;
  /** Restarted after each change. */
  readonly restartableContainers: readonly RestartableContainer[];
  /** If there are any, the plan must not be used. */
  readonly problems: readonly Problem[];
}

type Refuse = (problem: string) => void;
type PlanSettings = Pick<
  Settings,
  'mode' | 'keepRenewing' | 'statePath' | 'credentialsPath' | 'tokenFile'
>;

/** Reads the variables about secrets, and the templates, and reports all problems at once. */
export function planSecrets(environment: Environment, settings: PlanSettings): SecretPlan {
  const problems: Problem[] = [];
  const report: ReportProblem = (variable, problem) => void problems.push({ variable, problem });
  const reader = new EnvironmentReader(environment);
  const annotations = reader.text('ANNOTATIONS_PATH');
  const files = planFiles(annotations, environment, reader, report);
  const isEmpty = !annotations && files.length + problems.length === 0;
  if (isEmpty) report('VAULT_SECRETS', 'names no file');
  if (settings.mode !== 'token') {
    report('RETRIEVE_TOKEN', 'is false, but reading secrets requires a token');
  }
  const clash = files.find(
    ({ path }) => join(settings.credentialsPath, path) === settings.tokenFile,
  );
  if (clash !== undefined) report('TOKEN_FILE', `is also the file of a secret, ${clash.path}`);
  // The settings have its value. Only a pod with secrets has ever been refused for a wrong one.
  reader.parsed('SECRETS_REFRESH', parseTimeout);
  const isPlain = annotations && usesPlainFiles(annotations, environment, hasSidecar(settings));
  const notifyUrl = reader.parsed('NOTIFY_URL', ownUrl);
  const restartableContainers = parseRestartableContainers(environment, report);
  const refuse = (variables: readonly string[], but: string) => {
    for (const one of variables) if (reader.content(one)) report(one, `is set, but ${but}`);
  };
  // The chart gives SECRETS_REFRESH to all annotated pods, with or without a sidecar.
  if (annotations !== undefined) {
    refuse(['VAULT_SECRETS'], 'the annotations name the secrets: remove it');
  } else if (!hasSidecar(settings)) {
    const but = 'secrets are read only once: KEEP_RENEWING is not true';
    refuse(['SECRETS_REFRESH', 'NOTIFY_URL'], but);
  }
  return {
    files,
    agentRoot: isPlain ? agentRootOf(annotations) : undefined,
    notifyUrl,
    restartableContainers,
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

/** The lines of the annotations or of VAULT_SECRETS, and then the templates in TEMPLATES_PATH. */
function planFiles(
  annotations: string | undefined,
  environment: Environment,
  reader: EnvironmentReader,
  report: ReportProblem,
): PlannedFile[] {
  const delimiters = reader.text('TEMPLATE_DELIMITERS') ?? '{{ }}';
  const [left = '', right = '', ...rest] = delimiters.split(/\s+/);
  if (right === '' || rest.length > 0) {
    report('TEMPLATE_DELIMITERS', 'is not two strings with a space between them, such as [[ ]]');
    return [];
  }
  const planned = annotations
    ? planAnnotated(annotations, environment, report)
    : planLines(environment['VAULT_SECRETS'] ?? '', { left, right }, report);
  const [lines, templates, reserved] = annotations
    ? ([
        'vault-secrets',
        'TEMPLATES_PATH (the ConfigMap of vault-templates)',
        RESERVED_FILES,
      ] as const)
    : (['VAULT_SECRETS', 'TEMPLATES_PATH'] as const);
  const inFolder = (problem: string) => report(templates, problem);
  const folder = reader.text('TEMPLATES_PATH');
  const ifEmpty = annotations
    ? "is missing or empty: create it in the pod's namespace, with a key for each template"
    : 'names an empty folder';
  for (const file of folder === undefined ? [] : templatesIn(folder, inFolder, ifEmpty)) {
    const isTaken = planned.some(({ path }) => overlap(path, file.path));
    const problem = fileProblem(file.path, reserved) ?? (isTaken && `is written by ${lines}, too`);
    if (problem) inFolder(`${sanitize(file.path)} ${problem}`);
    else planned.push(...planFile(file, inFolder, { left, right }));
  }
  return planned;
}

function planLines(text: string, delimiters: Delimiters, report: ReportProblem): PlannedFile[] {
  const { files, problems } = parseSecrets(text, delimiters.left);
  for (const problem of problems) report('VAULT_SECRETS', problem);
  // In VAULT_SECRETS, a template has a single line, which has another number there.
  const inLine = (mistake: string) => report('VAULT_SECRETS', mistake.replace(': line 1, ', ': '));
  return files.flatMap((file) => planFile(file, inLine, delimiters));
}

/** A variable is planned like a file of its name. All of them together make the kubelet's file. */
function planAnnotated(folder: string, environment: Environment, report: ReportProblem) {
  const refuse = (mistake: string) => report('the template', `for ${mistake}`);
  const annotated = readAnnotations(folder, environment, report);
  const files = annotated.files.flatMap((file) => planFile(file, refuse));
  const variables = annotated.variables.flatMap((file) => planFile(file, refuse));
  const source = { kind: 'variables', variables } as const;
  if (variables.length > 0) files.push({ path: KUBELET_ENV_FILE, mode: 0o400, source });
  return files;
}

/** Nothing for a template with a mistake. */
function planFile(file: SecretFile, refuse: Refuse, delimiters?: Delimiters): PlannedFile[] {
  const { path, mode, source } = file;
  if (source.kind === 'secret') return [{ path, mode, source }];
  try {
    const template = parseTemplate(source.text, delimiters);
    return [{ path, mode, source: { kind: 'template', template } }];
  } catch (error) {
    refuse(`${sanitize(path)}: ${messageOf(error)}`);
    return [];
  }
}

/** The kubelet keeps a ConfigMap's files in folders that begin with two dots. */
function templatesIn(folder: string, refuse: Refuse, ifEmpty: string): SecretFile[] {
  try {
    const names = readdirSync(folder).filter((name) => !name.startsWith('..'));
    if (names.length === 0) refuse(ifEmpty);
    return names.map((path) => {
      const text = decodeUnicode(readFileSync(join(folder, path)));
      return { path, mode: undefined, source: { kind: 'template', text } };
    });
  } catch (error) {
    refuse(`names a folder that cannot be read: ${messageOf(error)}`);
    return [];
  }
}

/** What a file needs whatever the secrets contain. */
export function secretsRequestedBy({ source }: PlannedFile): RequestedSecret[] {
  if (source.kind === 'secret') return [source];
  if (source.kind === 'variables') return source.variables.flatMap(secretsRequestedBy);
  return source.template.requests.map((request) => ({ request, optional: false }));
}

/** Every request of the plan, once. */
export function requestedSecrets({ files }: SecretPlan): RequestedSecret[] {
  return [...mergeRequested(files.flatMap(secretsRequestedBy)).values()];
}
