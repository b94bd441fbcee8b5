import { DOCKER_HUB } from './destination.ts';

/** What to do about a failed push, judging by the message of Helm or the engine. */
export function adviceFor(message: string, loginCommand: string): string | undefined {
  if (message.includes('HTTP response to HTTPS client')) {
    return 'The registry does not use TLS. If that is intended, add PLAIN_HTTP=1.';
  }
  if (/unknown authority|certificate is not trusted/.test(message)) {
    return "This machine does not trust the registry's certificate. Add its CA to the system's certificates.";
  }
  if (REFUSED.test(message)) {
    return `You are not logged in to the registry, or your account may not push there. To log in, run: ${loginCommand}`;
  }
  return undefined;
}

/**
 * Whether a pull has failed because the tag doesn't exist. Some registries deny access to a repository until its first
 * push. If the login is the cause instead, the push is denied too, and so replaces nothing. Amazon ECR is the exception,
 * because its policies can allow a push without a pull.
 */
export function saysAbsent(message: string): boolean {
  if (message.includes('not authorized to perform') || saysOtherPlatform(message)) return false;
  return /(?:manifest|name)[ _]unknown|(?<!file )not found/i.test(message) || REFUSED.test(message);
}

/** Whether a pull has failed because the tag exists only for other platforms. */
export function saysOtherPlatform(message: string): boolean {
  return /match the specified platform|no match(?:ing manifest)? for|no image found in/.test(
    message,
  );
}

/** @param conflicts for each tag, a line that says how its content differs */
export function adviceForConflicts(conflicts: readonly string[], images: string): string {
  const [, base = images, number = 1] = /^(.*)\/build-(\d+)$/.exec(images) ?? [];
  const path = DOCKER_HUB.test(images.split('/')[0] ?? '')
    ? 'docker.io/ANOTHER-ACCOUNT'
    : `${base}/build-${Number(number) + 1}`;
  return [
    'nothing was pushed, because these tags already exist with other content:',
    ...conflicts.map((line) => `  ${line}`),
    '',
    'Nodes never pull a tag again, so some would keep the old image. Push to a new path instead:',
    `  1. Run the same command with REGISTRY=${path}`,
    `  2. Set "registry: ${path}" in access.yaml, and then install or upgrade as usual.`,
    '     Also use that path wherever else you have named the registry, such as for the chart vault-secrets, or in Flux or Argo CD.',
    'If no cluster has ever pulled these tags, you can instead delete them in the registry, and run the same command again.',
  ].join('\n');
}

/** "Permission denied" is about a local file or socket. */
const REFUSED =
  /unauthorized|forbidden|(?<!permission )denied|authentication required|no basic auth|credential not found/i;
