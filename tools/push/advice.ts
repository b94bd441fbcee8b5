import { DOCKER_HUB } from './destination.ts';
import { REFUSED } from './presence.ts';

/** What to do about a failed push, judging by the message of Helm or the engine. */
export function adviceFor(message: string, loginCommand: string): string | undefined {
  if (message.includes('HTTP response to HTTPS client')) {
    return 'The registry does not use TLS. If that is intended, add PLAIN_HTTP=1.';
  }
  if (/unknown authority|certificate is not trusted/.test(message)) {
    return "This machine does not trust the registry's certificate. Add its CA to the system's certificates.";
  }
  if (REFUSED.test(message)) {
    return `You are not logged in to the registry, or your account may not pull or push there. To log in, run: ${loginCommand}`;
  }
  return undefined;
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

/** @param output the end of the pull's output */
export function adviceForUnknown(address: string, output: string, loginCommand: string): string {
  return [
    `nothing was pushed, because it is unknown whether ${address} already has other code:`,
    output,
    '',
    adviceFor(output, loginCommand) ?? 'Correct the cause, and run the same command again.',
    "If this registry denies the pull although you are logged in, and you know that the tag doesn't exist, add ASSUME_NEW=1.",
  ].join('\n');
}

/** @param output the end of the pull's output */
export function adviceForUnreadable(address: string, output: string): string {
  return [
    `nothing was pushed, because ${address} exists, but could not be pulled for a comparison:`,
    output,
    '',
    "Check that this machine can download the registry's layers, which often come from another host, and run the same command again.",
    'Or push to a new path, by changing REGISTRY.',
  ].join('\n');
}
