/**
 * Runs in the init container, and reads which secrets the pod's annotations request: our own annotations, and those of
 * the Vault Agent Injector.
 */

import { join } from 'node:path';
import { ExpansionLimit } from '../../../shared/base/expansion-limit.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { decodeUnicode, type Environment } from '../../../shared/base/user-text.ts';
import type { AnnotationName } from '../../../shared/wire/annotations.ts';
import type { Mistake } from '../../../shared/wire/mistakes.ts';
import { agentFiles, agentRootOf } from './agent-files.ts';
import {
  type OutputFolder,
  type ParsedSecrets,
  parseLines,
  parseSecrets,
  type SecretFile,
} from './grammar.ts';
import { parseVariableLine } from './variable-line.ts';
import type { Volumes } from './volumes.ts';

/** A part of what a pod requests. With it, a program finds the place of a problem without reading the message. */
export interface RequestPart {
  /** `template` is the template in a line, and `config-map` the ConfigMap of templates. */
  readonly kind: 'line' | 'template' | 'config-map' | 'reference';
  readonly annotation?: AnnotationName;
  /** The name of the file or variable. */
  readonly output?: string;
  /** The line of the annotation, or of the output's template in the ConfigMap. */
  readonly line?: number | undefined;
}

/**
 * Reports a problem in the pod's settings.
 * @param origin begins the message. Without a `part`, it is the name of an environment variable.
 */
export type ReportProblem = (
  origin: string,
  problem: string,
  part?: RequestPart,
  mistake?: Mistake,
) => void;

/** What a plan is made from, and where its problems go. */
export interface PlanDeps {
  readonly environment: Environment;
  readonly volumes: Volumes;
  readonly report: ReportProblem;
}

/** Maps the names of annotations, without their prefix, to their values. */
type Annotations = ReadonlyMap<string, string>;

/** The kubelet reads the app's variables from this file (`fileKeyRef`) each time a container starts. */
export const KUBELET_ENV_FILE = '.vault-env';

export const ANNOTATED_FOLDER: OutputFolder = {
  setting: 'vault-folder',
  reserved: ['vault-token', KUBELET_ENV_FILE],
};

/**
 * Reads the files and variables that the pod's annotations request. A variable is represented as a file whose path is
 * the variable's name. The definitions are the lines of vault-as-secret, which define Secrets and write nothing themselves.
 * @param folder a downward API volume that has one file for each annotation, named after the annotation
 */
export function readAnnotations(
  folder: string,
  { environment, volumes, report }: PlanDeps,
): Record<'files' | 'variables' | 'definitions', readonly SecretFile[]> {
  const ownAnnotations = readAnnotationFolder(volumes, join(folder, 'pod.boostport.com'));
  const agentAnnotations = readAnnotationFolder(volumes, join(folder, 'vault.hashicorp.com'));
  const hasOtherSecrets = environment['TEMPLATES_PATH'] || environment['SECRET_REFERENCES'];
  if (ownAnnotations.size + agentAnnotations.size === 0 && !hasOtherSecrets)
    report('ANNOTATIONS_PATH', 'names a folder without annotations');
  const parseOwnAnnotation = (name: AnnotationName): readonly SecretFile[] => {
    const { files, problems } = parseAnnotation(
      name,
      ownAnnotations.get(name)?.trimStart() ?? '',
      environment,
    );
    for (const { problem, line, mistake } of problems)
      report(`the annotation ${name}`, problem, { kind: 'line', annotation: name, line }, mistake);
    return files;
  };
  const variables = parseOwnAnnotation('vault-env');
  const readTemplate = (path: string) =>
    decodeUnicode(volumes.read(join(agentRootOf(folder), path)));
  const injectorFiles = agentFiles(agentAnnotations, readTemplate, (origin, problem) =>
    report(origin, problem, { kind: 'line' }),
  );
  const files = [...parseOwnAnnotation('vault-secrets'), ...injectorFiles];
  return { files, variables, definitions: parseOwnAnnotation('vault-as-secret') };
}

function readAnnotationFolder(volumes: Volumes, folder: string): Annotations {
  const names = volumes.has(folder) ? volumes.list(folder) : [];
  return new Map(names.map((name) => [name, volumes.read(join(folder, name)).toString()]));
}

export function parseAnnotation(
  annotation: AnnotationName,
  text: string,
  environment: Environment,
): ParsedSecrets {
  const isEnv = annotation === 'vault-env';
  // The kubelet expands `$(NAME)` in environment variables but not in downward API files, so it is expanded here.
  // Comments are skipped. So are the variable names in vault-env, because the admission policy uses them as written.
  const skipped = isEnv ? '^[ \\t]*#.*|^[^=\\n]+' : '^[ \\t]*#.*';
  const references = new RegExp(String.raw`${skipped}|\$\(([A-Za-z_][\w.-]*)\)`, 'gm');
  const limit = new ExpansionLimit();
  let unknownReference: string | undefined;
  const expanded = text.replace(references, (match, name?: string) => {
    if (name === undefined) return match;
    const value = environment[name];
    if (value === undefined) unknownReference ??= match;
    return value !== undefined && limit.allows(value.length) ? value : match;
  });
  if (limit.isExceeded) {
    const problem = `has references of the form $(NAME) that insert more than ${limit.text}: use fewer`;
    return { files: [], problems: [{ problem }] };
  }
  if (unknownReference === undefined) {
    const reserved = annotation === 'vault-secrets' ? ANNOTATED_FOLDER.reserved : [];
    return isEnv
      ? parseLines(expanded, 'variable', parseVariableLine)
      : parseSecrets(expanded, '{{', { ...ANNOTATED_FOLDER, reserved });
  }
  const known = '$(POD_NAME), $(POD_NAMESPACE), $(POD_SERVICE_ACCOUNT), $(POD_IP) or $(HOST_IP)';
  return {
    files: [],
    problems: [{ problem: `has ${sanitize(unknownReference)}, which is unknown: use ${known}` }],
  };
}
