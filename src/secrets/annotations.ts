import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sanitize } from '../base/sanitize.ts';
import type { Environment } from '../base/user-text.ts';
import { parseBoolean } from '../base/user-text.ts';
import { isFileName, parseSecrets, type SecretFile } from './grammar.ts';
import { KUBELET_ENV_FILE } from './kubelet-env.ts';

/** What the pod's annotations ask for. */
export interface Annotated {
  readonly files: readonly SecretFile[];
  /** The path of each is the name of its variable. */
  readonly variables: readonly SecretFile[];
}

/** Reports a problem with a variable or an annotation. */
export type Complain = (origin: string, problem: string) => void;

/** Annotations without their prefix. */
type Annotations = ReadonlyMap<string, string>;

/** The beginning of a line from which the admission policy takes the name of a variable, or a line that it skips. */
const VARIABLE_LINE = /^[ \t]*[A-Za-z_][\w.-]*\s*[=[]|^\s*(?:#|$)/;
const WRITE_VARIABLE = 'write NAME = PATH#FIELD, such as DB_PASSWORD = secret/shop/db#password';

/** @param folder a downward API volume with a file for each annotation, named like it */
export function readAnnotations(
  folder: string,
  environment: Environment,
  complain: Complain,
): Annotated {
  const ours = annotationsIn(join(folder, 'pod.boostport.com'));
  const agent = annotationsIn(join(folder, 'vault.hashicorp.com'));
  if (ours.size + agent.size === 0)
    complain('ANNOTATIONS_PATH', 'names a folder without annotations');
  const lines = (name: string): readonly SecretFile[] => {
    const refuse = (problem: string) => complain(`the annotation ${name}`, problem);
    const written = ours.get(name)?.trimStart() ?? '';
    const bad =
      name === 'vault-env'
        ? written.split('\n').findIndex((line) => !VARIABLE_LINE.test(line))
        : -1;
    if (bad >= 0) refuse(`line ${bad + 1}: ${WRITE_VARIABLE}`);
    const text = bad >= 0 ? undefined : expand(written, environment, refuse);
    const { files, problems } = parseSecrets(text ?? '', '{{', ['vault-token', KUBELET_ENV_FILE]);
    for (const { line, problem } of problems) refuse(`line ${line}: ${problem}`);
    return files;
  };
  const variables = lines('vault-env');
  for (const { path, source } of variables) {
    if (source.kind === 'secret' && source.field === undefined) {
      complain('the annotation vault-env', `names no field for ${path}: ${WRITE_VARIABLE}`);
    }
  }
  return { files: [...lines('vault-secrets'), ...agentFiles(agent, complain)], variables };
}

function annotationsIn(folder: string): Annotations {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return new Map(names.map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

/** Expands `$(NAME)`, which the kubelet does in variables but not in files. Undefined if a name is unknown. */
function expand(
  text: string,
  environment: Environment,
  refuse: (problem: string) => void,
): string | undefined {
  let unknown: string | undefined;
  const expanded = text.replace(/^[ \t]*#.*|\$\(([A-Za-z_][\w.-]*)\)/gm, (all, name?: string) => {
    const value = name === undefined ? all : environment[name];
    if (value === undefined) unknown ??= all;
    return value ?? all;
  });
  if (unknown === undefined) return expanded;
  const known = '$(POD_NAME), $(POD_NAMESPACE), $(POD_SERVICE_ACCOUNT), $(POD_IP) or $(HOST_IP)';
  refuse(`has ${sanitize(unknown)}, which is unknown: use ${known}`);
  return undefined;
}

/** The files that the Vault Agent Injector would write, with its defaults for names, modes and content. */
function agentFiles(annotations: Annotations, complain: Complain): SecretFile[] {
  const names = [...annotations].flatMap(([key, value]) =>
    value.trim() === '' ? [] : (/^agent-inject-(?:secret|template)-(.+)/.exec(key)?.[1] ?? []),
  );
  const body =
    annotations.get('agent-inject-default-template')?.toLowerCase() === 'json'
      ? '{{ toJSON .Data }}\n'
      : '{{ range $name, $value := .Data }}{{ $name }}: {{ $value }}\n{{ end }}';
  return [...new Set(names)].map((name) => {
    const option = (key: string) => annotations.get(`${key}-${name}`) || undefined;
    const keepsCase =
      option('preserve-secret-case') ?? annotations.get('preserve-secret-case') ?? '';
    const file =
      option('agent-inject-file') ?? (parseBoolean(keepsCase) ? name : name.toLowerCase());
    const path = join('.', file);
    if (!path.split('/').every(isFileName)) {
      complain(
        `the annotation agent-inject-file-${name}`,
        'is not the name of a file in the volume',
      );
    }
    const secret = JSON.stringify(option('agent-inject-secret')?.trim());
    const text = option('agent-inject-template') ?? `{{ with secret ${secret} }}${body}{{ end }}`;
    const mode = Number.parseInt(option('agent-inject-perms') ?? '644', 8);
    return { path, mode, source: { kind: 'template', text } };
  });
}
