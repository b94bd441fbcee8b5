import { type GetTextOptions, getText } from '../base/get-text.ts';
import { hostPort } from '../base/ip.ts';
import { type PushTarget, TLS_FOR_PODS } from '../delivery/pusher.ts';
import { EXPIRY_PATH, parseExpiry } from '../wire/expiry.ts';
import { LARGEST_ANSWER_BYTES } from '../wire/push-answer.ts';
import type { SidecarAnswer } from './problems.ts';

/** Undefined if the sidecar does not answer. Its certificate is self-signed, and nothing secret travels. */
export async function askSidecar(
  { ip, port }: PushTarget,
  asking: GetTextOptions,
): Promise<SidecarAnswer | undefined> {
  const answer = await getText(`https://${hostPort(ip, port)}${EXPIRY_PATH}`, {
    ...asking,
    mostBytes: LARGEST_ANSWER_BYTES,
    tls: { secureContext: TLS_FOR_PODS, rejectUnauthorized: false },
  }).catch(() => undefined);
  if (answer?.status !== 200) return undefined;
  return { ...parseExpiry(answer.text), at: asking.clock.wallClock() };
}
