import { dirname, join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { decodeUnicode, type Environment } from '../../../shared/base/user-text.ts';
import { hasSidecar, type Settings } from '../../settings/settings.ts';
import { EnvironmentReader, type Problem, parseTimeout } from '../../settings/variables.ts';
import { mergeRequested, type RequestedSecret } from '../read/request.ts';
import type { Delimiters } from '../template/scan.ts';
import { parseTemplate, TemplateError } from '../template/template.ts';
import { agentRootOf, usesPlainFiles } from './agent-files.ts';
import {
  ANNOTATED_FOLDER,
  KUBELET_ENV_FILE,
  type PlanDeps,
  type ReportProblem,
  type RequestPart,
  readAnnotations,
} from './annotations.ts';
import {
  fileProblem,
  overlap,
  parseSecrets,
  type SecretFile,
  TEMPLATES_CONFIG_MAP,
} from './grammar.ts';
import { ownFolderOf, withFullPaths } from './own-folder.ts';
import { NO_REFERENCES, type PlannedReferences, planReferences } from './plan-references.ts';
import type { PlannedFile } from './planned-file.ts';
import { parseRestartableContainers, type RestartableContainer } from './restartable-containers.ts';
import { splitCertificate } from './split-certificate.ts';
import { MOUNTED_VOLUMES, type Volumes } from './volumes.ts';

/** The validated secret settings of a pod: which files and variables to write, and what to do when they change. */
export interface SecretPlan {
  readonly files: readonly PlannedFile[];
  /** The volumes that replace Secrets, each with the folder at which it is mounted into our container. */
  readonly volumes: readonly (PlannedReferences['volumes'][number] & { readonly root: string })[];
  /**
   * Set if the files are written as Vault Agent writes them. A file with an absolute path is then written below this
   * folder.
   */
  readonly agentRoot: string | undefined;
  /** The sidecar sends a request to this URL whenever the files change. */
  readonly notifyUrl: URL | undefined;
  /** The containers to restart whenever a secret changes. */
  readonly restartableContainers: readonly RestartableContainer[];
  /** The problems in the settings. If there are any, the plan must not be used. */
  readonly problems: readonly (Problem & { readonly part?: RequestPart })[];
}

type OnError = (problem: string, place?: Pick<RequestPart, 'output' | 'line'>) => void;
type PlanSettings = Pick<
  Settings,
  'mode' | 'keepRenewing' | 'statePath' | 'credentialsPath' | 'tokenFile'
>;

/**
 * Builds the plan from the environment variables, annotations and templates, and reports all their problems at once.
 */
export function planSecrets(
  environment: Environment,
  settings: PlanSettings,
  volumes = MOUNTED_VOLUMES,
): SecretPlan {
  const problems: SecretPlan['problems'][number][] = [];
  const report: ReportProblem = (variable, problem, part, mistake) =>
    void problems.push({ variable, problem, ...(part && { part }), ...(mistake && { mistake }) });
  const deps = { environment, volumes, report };
  const reader = new EnvironmentReader(environment);
  const annotationsPath = reader.text('ANNOTATIONS_PATH');
  const annotated = annotationsPath ? planAnnotated(annotationsPath, deps) : undefined;
  const files = planFiles(annotated?.files, reader, deps);
  const references = annotated?.references ?? NO_REFERENCES;
  const allFiles = [...files, ...references.files];
  const split = splitCertificate(allFiles);
  if (split !== undefined) report('a certificate', `is refused: ${split}`, { kind: 'line' });
  const isEmpty = !annotationsPath && files.length + problems.length === 0;
  if (isEmpty) report('VAULT_SECRETS', 'names no file');
  if (settings.mode !== 'token') {
    report('RETRIEVE_TOKEN', 'is false, but reading secrets requires a token');
  }
  const clash = files.find(
    ({ path }) => join(settings.credentialsPath, path) === settings.tokenFile,
  );
  if (clash !== undefined) report('TOKEN_FILE', `is also the file of a secret, ${clash.path}`);
  // SECRETS_REFRESH is parsed with the other settings, and only validated here. An invalid value is thus an error only
  // in a pod that asks for secrets, and other pods keep starting.
  reader.parsed('SECRETS_REFRESH', parseTimeout);
  const writesLikeVaultAgent =
    annotationsPath && usesPlainFiles(annotationsPath, deps, hasSidecar(settings));
  const notifyUrl = reader.parsed('NOTIFY_URL', parseLoopbackUrl);
  const restartableContainers = parseRestartableContainers(environment, report);
  const reportIfSet = (variables: readonly string[], conflict: string) => {
    for (const variable of variables)
      if (reader.content(variable)) report(variable, `is set, but ${conflict}`);
  };
  // SECRETS_REFRESH is always allowed in an annotated pod, because the chart sets it with or without a sidecar.
  if (annotationsPath !== undefined) {
    reportIfSet(['VAULT_SECRETS'], 'the annotations name the secrets: remove it');
  } else if (!hasSidecar(settings)) {
    const conflict = 'secrets are read only once: KEEP_RENEWING is not true';
    reportIfSet(['SECRETS_REFRESH', 'NOTIFY_URL'], conflict);
  }
  const volumesPath = join(dirname(annotationsPath ?? ''), 'volumes');
  return {
    files: allFiles,
    volumes: references.volumes.map((volume) => ({
      ...volume,
      root: join(volumesPath, volume.name),
    })),
    agentRoot: writesLikeVaultAgent ? agentRootOf(annotationsPath) : undefined,
    notifyUrl,
    restartableContainers,
    problems: [...problems, ...reader.problems],
  };
}

/**
 * Parses NOTIFY_URL. Only loopback addresses are allowed, so that the sidecar never sends a request outside the pod.
 */
function parseLoopbackUrl(text: string): URL {
  const url = URL.parse(text);
  const isLoopback = ['localhost', '127.0.0.1', '[::1]'].includes(url?.hostname ?? '');
  if (url?.protocol === 'http:' && isLoopback) return url;
  if (isLoopback) throw new Error('supports only http, not https: use a plain port on localhost');
  throw new Error('is not an address in this pod, such as http://localhost:8080/reload');
}

/** Plans the lines of the annotations or of VAULT_SECRETS, followed by the templates in TEMPLATES_PATH. */
function planFiles(
  annotated: PlannedFile[] | undefined,
  reader: EnvironmentReader,
  deps: PlanDeps,
): PlannedFile[] {
  const { environment, volumes, report } = deps;
  const delimiters = reader.text('TEMPLATE_DELIMITERS') ?? '{{ }}';
  const [left = '', right = '', ...rest] = delimiters.split(/\s+/);
  if (right === '' || rest.length > 0) {
    report('TEMPLATE_DELIMITERS', 'is not two strings with a space between them, such as [[ ]]');
    return [];
  }
  const planned = annotated ?? planLines({ left, right }, deps);
  const linesSettingName = annotated ? 'vault-secrets' : 'VAULT_SECRETS';
  const templatesSettingName = annotated ? TEMPLATES_CONFIG_MAP : 'TEMPLATES_PATH';
  const output = annotated ? ANNOTATED_FOLDER : undefined;
  const reportTemplates: OnError = (problem) =>
    report(templatesSettingName, problem, annotated && { kind: 'config-map' });
  const reportFile: OnError = (problem, place) =>
    annotated
      ? report(`in ${TEMPLATES_CONFIG_MAP},`, problem, { kind: 'config-map', ...place })
      : report(templatesSettingName, problem);
  const folder = reader.text('TEMPLATES_PATH');
  const emptyMessage = annotated
    ? "is missing or empty: create it in the pod's namespace, with a key for each template"
    : 'names an empty folder';
  if (folder === undefined) return planned;
  // The files of one folder can't overlap each other.
  const taken = planned.map(({ path }) => path);
  for (const file of readTemplates(volumes, folder, reportTemplates, emptyMessage)) {
    const isTaken = taken.some((path) => overlap(path, file.path));
    const problem =
      fileProblem(file.path, output) ?? (isTaken && `is written by ${linesSettingName}, too`);
    if (problem) reportFile(`${sanitize(file.path)} ${problem}`, { output: file.path });
    else planned.push(...planFile(file, environment, reportFile, { delimiters: { left, right } }));
  }
  return planned;
}

function planLines(delimiters: Delimiters, { environment, report }: PlanDeps): PlannedFile[] {
  const { files, problems } = parseSecrets(environment['VAULT_SECRETS'] ?? '', delimiters.left);
  for (const { problem } of problems) report('VAULT_SECRETS', problem);
  const reportLine = (message: string) => report('VAULT_SECRETS', message);
  // Each template in VAULT_SECRETS is one line long, so its "line 1" would be mistaken for line 1 of the variable.
  return files.flatMap((file) =>
    planFile(file, environment, reportLine, { delimiters, isOneLine: true }),
  );
}

/**
 * Plans the files and variables that the pod's annotations ask for. Each variable is planned as a file named after it,
 * and all are grouped into the env file from which the kubelet sets the app's variables.
 */
function planAnnotated(
  folder: string,
  deps: PlanDeps,
): { files: PlannedFile[]; references: PlannedReferences } {
  const { environment, report } = deps;
  const plan = (file: SecretFile) => {
    const kind = file.source.kind === 'template' ? 'template' : 'line';
    return planFile(file, environment, (message) =>
      report(`the ${kind}`, `for ${message}`, { kind, output: file.path }),
    );
  };
  const annotated = readAnnotations(folder, deps);
  const files = annotated.files.flatMap(plan);
  const variables = annotated.variables.flatMap(plan);
  const source = { kind: 'variables', variables } as const;
  if (variables.length > 0) files.push({ path: KUBELET_ENV_FILE, mode: 0o400, source });
  const definitions = annotated.definitions.flatMap(plan);
  return { files, references: planReferences(environment, definitions, report) };
}

/** Parses the file's template, if it has one, and completes its paths. A mistake is reported, and gives an empty list. */
function planFile(
  { path, mode, source }: SecretFile,
  environment: Environment,
  onError: OnError,
  {
    delimiters,
    isOneLine,
  }: { readonly delimiters?: Delimiters; readonly isOneLine?: boolean } = {},
): PlannedFile[] {
  try {
    const parsed =
      source.kind === 'secret'
        ? source
        : {
            kind: source.kind,
            template: {
              ...parseTemplate(source.text, delimiters),
              roundsNumbers: source.roundsNumbers,
            },
          };
    return [{ path, mode, source: withFullPaths(parsed, ownFolderOf(environment)) }];
  } catch (error) {
    const inTemplate = error instanceof TemplateError ? error : undefined;
    const message = isOneLine && inTemplate ? inTemplate.inLine : messageOf(error);
    onError(`${sanitize(path)}: ${message}`, { output: path, line: inTemplate?.line });
    return [];
  }
}

/**
 * Reads the templates in a folder. It skips names that start with two dots, which the kubelet uses internally in a
 * ConfigMap volume.
 */
function readTemplates(
  volumes: Volumes,
  folder: string,
  onError: OnError,
  emptyMessage: string,
): SecretFile[] {
  try {
    const names = volumes.list(folder).filter((name) => !name.startsWith('..'));
    if (names.length === 0) onError(emptyMessage);
    return names.map((path) => {
      const text = decodeUnicode(volumes.read(join(folder, path)));
      return { path, mode: undefined, source: { kind: 'template', text } };
    });
  } catch (error) {
    onError(`names a folder that cannot be read: ${messageOf(error)}`);
    return [];
  }
}

/** Lists the secrets that a file always needs. A template may request more, depending on what these contain. */
export function secretsRequestedBy({ source, reference }: PlannedFile): RequestedSecret[] {
  const { optional = false } = reference ?? {};
  if (source.kind === 'secret') return [source];
  if (source.kind === 'volume') return source.files.flatMap(secretsRequestedBy);
  if (source.kind === 'variables') return source.variables.flatMap(secretsRequestedBy);
  return source.template.requests.map((request) => ({ request, optional }));
}

/** Lists the secrets that the plan requests, without duplicates. */
export function requestedSecrets({ files }: Pick<SecretPlan, 'files'>): RequestedSecret[] {
  return [...mergeRequested(files.flatMap(secretsRequestedBy)).values()];
}
