/** A path that begins with `./` is in the namespace's own folder. The plan has the full path, so nothing later sees the dot. */
import { cleanText, type Environment } from '../../../shared/base/user-text.ts';
import { namespaceFolder, parseLayout } from '../../../shared/wire/namespace-folder.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { inFolder, NO_FOLDER, type SecretRequest } from '../read/request.ts';
import { LineError } from './grammar.ts';
import type { PlannedFile } from './planned-file.ts';

type Source = Extract<PlannedFile['source'], { kind: 'secret' | 'template' }>;

/** Undefined if the installation has no folders for namespaces. With a group's role, the variable is the folder itself. */
export function ownFolderOf(environment: Environment): string | undefined {
  const layout = parseLayout(cleanText(environment['VAULT_KV_FOLDER'] ?? ''));
  const namespace = environment['POD_NAMESPACE'];
  if (ownerOfRole(environment['VAULT_APPROLE'] ?? '').kind === 'group') return layout;
  return layout && namespace ? namespaceFolder(layout, namespace) : undefined;
}

/** @throws LineError if the source needs a folder, and there is none */
export function withFullPaths(source: Source, folder: string | undefined): Source {
  const resolve = (request: SecretRequest): SecretRequest => {
    const resolved = inFolder(request, folder);
    if (resolved === undefined) throw new LineError(NO_FOLDER);
    return resolved;
  };
  if (source.kind === 'secret') return { ...source, request: resolve(source.request) };
  const { template } = source;
  return { ...source, template: { ...template, folder, requests: template.requests.map(resolve) } };
}
