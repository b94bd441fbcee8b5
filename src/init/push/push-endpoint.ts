import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { BadPushError, type Push, parsePush } from '../../wire/push.ts';
import { type Answer, encodeAnswer, type Result, STATUS_OF } from '../../wire/push-answer.ts';
import {
  type Endpoint,
  type HttpReply,
  methodNotAllowed,
  type Server,
  textReply,
} from '../server.ts';
import { refusal } from './push-selector.ts';

export const PUSH_PATH = '/';

/** Results that are no reason for a warning. */
const AS_EXPECTED: readonly Result[] = ['exchanged', 'busy', 'done'];

/**
 * Reads a push from a request, and replies with its answer.
 * @param submit throws BadPushError if the push names no usable Vault
 */
export function pushEndpoint(submit: (push: Push) => Promise<Answer>, log: Logger): Endpoint {
  return async ({ method }, body) => {
    if (method !== 'POST') return methodNotAllowed('POST', 'Use POST for pushes');
    try {
      if (body === 'too-large') throw new BadPushError('the body is larger than 1 MiB');
      const answer = await submit(parsePush(body.toString('utf8')));
      log[AS_EXPECTED.includes(answer.result) ? 'debug' : 'warn']({ ...answer }, 'answered a push');
      return replyWith(answer);
    } catch (error) {
      const reason = messageOf(error);
      if (error instanceof BadPushError) {
        log.warn({ reason }, 'refused a push');
        return replyWith(refusal('bad-push', reason));
      }
      // A bug here must not keep the pod from its next push.
      log.error({ reason }, 'could not process a push');
      return textReply(500, 'The push could not be processed');
    }
  };
}

/** Answers every push alike, while this container needs none or does not know yet. */
export function declinePushes(port: Server, answer: Answer, log: Logger): void {
  port.serve(
    PUSH_PATH,
    pushEndpoint(async () => answer, log),
  );
}

function replyWith(answer: Answer): HttpReply {
  return { status: STATUS_OF[answer.result], type: 'application/json', body: encodeAnswer(answer) };
}
