import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sanitize } from '../base/sanitize.ts';
import type { Environment } from '../base/user-text.ts';
import { InitError } from '../wire/termination.ts';
import { agentFiles, agentRootOf, templateReader } from './agent-files.ts';
import { type ParsedSecrets, parseLines, parseSecrets, type SecretFile } from './grammar.ts';
import { parseVariableLine } from './variable-line.ts';

/** Reports a problem with a variable or an annotation. */
export type ReportProblem = (origin: string, problem: string) => void;

/** Annotations without their prefix. */
type Annotations = ReadonlyMap<string, string>;

/** The file from which the kubelet takes the app's variables (`fileKeyRef`), at each start of a container. */
export const KUBELET_ENV_FILE = '.vault-env';

/** The files that the init container writes itself for an annotated pod. */
export const RESERVED_FILES = ['vault-token', KUBELET_ENV_FILE];

/**
 * What the pod's annotations ask for. The path of a variable is its name.
 * @param folder a downward API volume with a file for each annotation, named like it
 */
export function readAnnotations(
  folder: string,
  environment: Environment,
  report: ReportProblem,
): Record<'files' | 'variables', readonly SecretFile[]> {
  const ours = annotationsIn(join(folder, 'pod.boostport.com'));
  const agent = annotationsIn(join(folder, 'vault.hashicorp.com'));
  if (ours.size + agent.size === 0 && !environment['TEMPLATES_PATH'])
    report('ANNOTATIONS_PATH', 'names a folder without annotations');
  const lines = (name: string): readonly SecretFile[] => {
    const { files, problems } = parseAnnotation(
      name,
      ours.get(name)?.trimStart() ?? '',
      environment,
    );
    for (const problem of problems) report(`the annotation ${name}`, problem);
    return files;
  };
  const variables = lines('vault-env');
  const ofAgent = agentFiles(agent, templateReader(agentRootOf(folder)), report);
  return { files: [...lines('vault-secrets'), ...ofAgent], variables };
}

function annotationsIn(folder: string): Annotations {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return new Map(names.map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

function parseAnnotation(
  annotation: string,
  text: string,
  environment: Environment,
): ParsedSecrets {
  const isEnv = annotation === 'vault-env';
  // The kubelet expands `$(NAME)` in variables, but not in files. The admission policy takes an app's names as written.
  const skipped = isEnv ? '^[ \\t]*#.*|^[^=\\n]+' : '^[ \\t]*#.*';
  const references = new RegExp(String.raw`${skipped}|\$\(([A-Za-z_][\w.-]*)\)`, 'gm');
  let unknown: string | undefined;
  const expanded = text.replace(references, (all, name?: string) => {
    const value = name === undefined ? all : environment[name];
    if (value === undefined) unknown ??= all;
    return value ?? all;
  });
  if (unknown === undefined) {
    return isEnv
      ? parseLines(expanded, 'variable', parseVariableLine)
      : parseSecrets(expanded, '{{', RESERVED_FILES);
  }
  const known = '$(POD_NAME), $(POD_NAMESPACE), $(POD_SERVICE_ACCOUNT), $(POD_IP) or $(HOST_IP)';
  return { files: [], problems: [`has ${sanitize(unknown)}, which is unknown: use ${known}`] };
}

/**
 * A kubelet before 1.35 would start the app with empty variables, and say nothing.
 * @param userAgent of its probe, such as `kube-probe/1.34`
 */
export function checkKubeletVersion(userAgent: string | undefined): InitError | undefined {
  const minor = Number(/^kube-probe\/1\.(\d{1,2})\b/.exec(userAgent ?? '')?.[1]);
  if (!(minor < 35)) return undefined;
  const problem = `vault-env needs kubelet 1.35, and this node has 1.${minor}`;
  const advice = 'upgrade the node, or ask for files with vault-secrets';
  return new InitError('bad-settings', `${problem}: ${advice}`);
}
