/** Supports pods that are annotated for HashiCorp's Vault Agent Injector, by writing the files that it would write. */
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import { type Environment, parseBoolean } from '../../../shared/base/user-text.ts';
import { isFileName, type SecretFile } from './grammar.ts';
import type { Volumes } from './volumes.ts';

/**
 * Returns the folder under which the admission policy mounts the volumes that Vault Agent would have. Each volume is
 * mounted at the path that the agent would use, relative to this folder.
 */
export function agentRootOf(annotationsPath: string): string {
  return join(dirname(annotationsPath), 'agent');
}

/**
 * Whether to write regular files, as Vault Agent does, instead of symlinks. That applies to pods with the injector's
 * annotations, except that a sidecar that logs in with an AppRole uses symlinks.
 */
export function usesPlainFiles(
  annotationsPath: string,
  { environment, volumes }: { readonly environment: Environment; readonly volumes: Volumes },
  keepRenewing: boolean,
): boolean {
  const hasAgentAnnotations = volumes.has(join(annotationsPath, 'vault.hashicorp.com'));
  const usesKubernetesAuth = Boolean(environment['VAULT_ROLE']) && !environment['VAULT_ROLE_ID'];
  return hasAgentAnnotations && (usesKubernetesAuth || !keepRenewing);
}

/**
 * Lists the files that the Vault Agent Injector would write, with the injector's defaults for names, modes and content.
 * A file outside the main secrets folder gets an absolute path.
 * @param annotations the pod's annotations, without the prefix `vault.hashicorp.com/`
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
    const option: SecretOption = (key) => annotations.get(`${key}-${name}`) || undefined;
    const reportAnnotation = (key: string, problem: string) =>
      report(`the annotation ${key}-${name}`, problem);
    const path = pathOf(name, option, annotations);
    if (!path.replace(/^\//, '').split('/').every(isFileName)) {
      reportAnnotation('agent-inject-file', 'is not the name of a file in the volume');
    }
    const mode = Number.parseInt(option('agent-inject-perms') ?? '644', 8);
    try {
      const text = templateOf(option, annotations, readTemplate);
      files.push({ path, mode, source: { kind: 'template', text, roundsNumbers: true } });
    } catch (error) {
      reportAnnotation(
        'agent-inject-template-file',
        `names a file that cannot be read: ${messageOf(error)}`,
      );
    }
  }
  return files;
}

/**
 * Looks up an annotation of one secret. For the secret `db`, the key `agent-inject-file` finds `agent-inject-file-db`.
 */
type SecretOption = (key: string) => string | undefined;

function pathOf(
  name: string,
  option: SecretOption,
  annotations: ReadonlyMap<string, string>,
): string {
  const preservesCase =
    option('preserve-secret-case') ?? annotations.get('preserve-secret-case') ?? '';
  const file =
    option('agent-inject-file') ?? (parseBoolean(preservesCase) ? name : name.toLowerCase());
  const mainFolder = resolve('/', annotations.get('secret-volume-path') ?? '/vault/secrets');
  const folder = resolve('/', option('secret-volume-path') ?? mainFolder);
  return join(folder === mainFolder ? '.' : folder, file);
}

function templateOf(
  option: SecretOption,
  annotations: ReadonlyMap<string, string>,
  readTemplate: (path: string) => string,
): string {
  const inline = option('agent-inject-template');
  const file = option('agent-inject-template-file');
  if (inline !== undefined) return inline;
  if (file !== undefined) return readTemplate(file.trim());
  const body =
    annotations.get('agent-inject-default-template')?.toLowerCase() === 'json'
      ? '{{ toJSON .Data }}\n'
      : '{{ range $name, $value := .Data }}{{ $name }}: {{ $value }}\n{{ end }}';
  const secret = JSON.stringify(option('agent-inject-secret')?.trim());
  return `{{ with secret ${secret} }}${body}{{ end }}`;
}
