import { isUtf8 } from 'node:buffer';
import { EndError } from '../wire/termination.ts';
import type { RenderedFile } from './formats.ts';

/** The file from which the kubelet takes the app's variables (`fileKeyRef`), at each start of a container. */
export const KUBELET_ENV_FILE = '.vault-env';

/** The kubelet reads lines of up to 64 KiB, including the name. */
const LARGEST_VALUE = 63 * 1024;

/**
 * @param variables the path of each is its name
 * @throws EndError if the kubelet would not read a value as it is
 */
export function kubeletEnvFile(variables: readonly RenderedFile[]): RenderedFile {
  const lines = variables.map(({ path: name, content }) => {
    const bytes = Buffer.from(content);
    const problem = valueProblem(bytes);
    if (problem === undefined) return `${name}='${bytes.toString()}'\n`;
    const advice = 'change the secret, or ask for a file with vault-secrets';
    const message = `the value of ${name} has ${problem}, which the kubelet cannot put into a variable`;
    throw new EndError('secret-unusable', `${message}: ${advice}`);
  });
  return { path: KUBELET_ENV_FILE, mode: 0o400, content: lines.join('') };
}

/** The kubelet's format has no escapes, and drops a carriage return at the end of a line. */
function valueProblem(bytes: Buffer): string | undefined {
  if (bytes.length > LARGEST_VALUE) return 'more than 63 KiB';
  if (bytes.includes(0) || !isUtf8(bytes)) return 'binary data';
  if (bytes.includes("'")) return 'a single quote';
  return bytes.includes('\r\n') ? 'Windows line endings' : undefined;
}

/**
 * A kubelet before 1.35 would start the app with empty variables, and say nothing.
 * @param userAgent of its probe, such as `kube-probe/1.34`
 */
export function oldKubelet(userAgent: string | undefined): EndError | undefined {
  const minor = Number(/^kube-probe\/1\.(\d{1,2})\b/.exec(userAgent ?? '')?.[1]);
  if (!(minor < 35)) return undefined;
  const advice = 'upgrade the node, or ask for files with vault-secrets';
  return new EndError(
    'bad-settings',
    `vault-env needs kubelet 1.35, and this node has 1.${minor}: ${advice}`,
  );
}
