import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../base/errors.ts';
import { decodeUnicode, type Environment, parseBoolean } from '../base/user-text.ts';
import { isFileName, type SecretFile } from './grammar.ts';

/** Below this folder, the policy mounts the volumes that the agent would have, each at the agent's path. */
export function agentRootOf(annotationsPath: string): string {
  return join(dirname(annotationsPath), 'agent');
}

/**
 * Whether the files are written as the agent writes them, without links. A sidecar that logs in with an AppRole has
 * always written links, and goes on doing so.
 */
export function usesPlainFiles(
  annotationsPath: string,
  environment: Environment,
  keepRenewing: boolean,
): boolean {
  const isForAgent = existsSync(join(annotationsPath, 'vault.hashicorp.com'));
  const keepsRole = Boolean(environment['VAULT_ROLE']) && !environment['VAULT_ROLE_ID'];
  return isForAgent && (keepsRole || !keepRenewing);
}

/** Reads a template's file, or throws. */
export function templateReader(root: string): (path: string) => string {
  return (path) => decodeUnicode(readFileSync(join(root, path)));
}

/**
 * The files that the Vault Agent Injector would write, with its defaults for names, modes and content. The path of a
 * file outside the main folder is absolute.
 * @param annotations without their prefix
 */
export function agentFiles(
  annotations: ReadonlyMap<string, string>,
  readTemplate: (path: string) => string,
  report: (origin: string, problem: string) => void,
): SecretFile[] {
  const names = [...annotations].flatMap(([key, value]) =>
    value.trim() === ''
      ? []
      : (/^agent-inject-(?:secret|template-file|template)-(.+)/.exec(key)?.[1] ?? []),
  );
  const files: SecretFile[] = [];
  for (const name of new Set(names)) {
    const option: Option = (key) => annotations.get(`${key}-${name}`) || undefined;
    const refuse = (key: string, problem: string) =>
      report(`the annotation ${key}-${name}`, problem);
    const path = pathOf(name, option, annotations);
    if (!path.replace(/^\//, '').split('/').every(isFileName)) {
      refuse('agent-inject-file', 'is not the name of a file in the volume');
    }
    const mode = Number.parseInt(option('agent-inject-perms') ?? '644', 8);
    try {
      const text = templateOf(option, annotations, readTemplate);
      files.push({ path, mode, source: { kind: 'template', text } });
    } catch (error) {
      refuse('agent-inject-template-file', `names a file that cannot be read: ${messageOf(error)}`);
    }
  }
  return files;
}

/** The value of an annotation for one secret, by the part of its key before the secret's name. */
type Option = (key: string) => string | undefined;

function pathOf(name: string, option: Option, annotations: ReadonlyMap<string, string>): string {
  const keepsCase = option('preserve-secret-case') ?? annotations.get('preserve-secret-case') ?? '';
  const file = option('agent-inject-file') ?? (parseBoolean(keepsCase) ? name : name.toLowerCase());
  const main = resolve('/', annotations.get('secret-volume-path') ?? '/vault/secrets');
  const folder = resolve('/', option('secret-volume-path') ?? main);
  return join(folder === main ? '.' : folder, file);
}

function templateOf(
  option: Option,
  annotations: ReadonlyMap<string, string>,
  readTemplate: (path: string) => string,
): string {
  const [inline, file] = [option('agent-inject-template'), option('agent-inject-template-file')];
  if (inline !== undefined) return inline;
  if (file !== undefined) return readTemplate(file.trim());
  const body =
    annotations.get('agent-inject-default-template')?.toLowerCase() === 'json'
      ? '{{ toJSON .Data }}\n'
      : '{{ range $name, $value := .Data }}{{ $name }}: {{ $value }}\n{{ end }}';
  const secret = JSON.stringify(option('agent-inject-secret')?.trim());
  return `{{ with secret ${secret} }}${body}{{ end }}`;
}
