import { type GetTextOptions, getText } from '../../shared/base/get-text.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { EXPIRY_PATH, parseExpiry } from '../../shared/wire/expiry.ts';
import { LARGEST_ANSWER_BYTES } from '../../shared/wire/push-answer.ts';
import type { PushTarget } from '../delivery/eligibility.ts';
import { TLS_FOR_PODS } from '../delivery/pusher.ts';
import type { SidecarAnswer } from './problems.ts';

/**
 * Asks a pod's sidecar for its expiry report, which includes its problems. Returns undefined if it does not answer. The
 * sidecar's self-signed certificate is not verified, which is safe because neither the request nor the answer contains a secret.
 */
export async function askSidecar(
  { ip, port }: PushTarget,
  options: GetTextOptions,
): Promise<SidecarAnswer | undefined> {
  const answer = await getText(`https://${hostPort(ip, port)}${EXPIRY_PATH}`, {
    ...options,
    mostBytes: LARGEST_ANSWER_BYTES,
    tls: { secureContext: TLS_FOR_PODS, rejectUnauthorized: false },
  }).catch(() => undefined);
  if (answer?.status !== 200) return undefined;
  return { ...parseExpiry(answer.text), at: options.clock.wallClock() };
}
