import type { OutgoingRequest, RaftOutput } from '../core/raft-io.ts';
import { isHeartbeat } from '../core/replicating.ts';
import type { Request, Response } from '../raft-messages.ts';
import type { StateChange } from '../storage/kept-state.ts';

interface OutboxDeps {
  /** The term that is on the disk. */
  readonly term: number;
  readonly save: (change: StateChange) => Promise<void>;
  readonly send: (request: OutgoingRequest) => void;
  readonly answer: (call: number, response: Response) => void;
  /** The request of that call. */
  readonly questionOf: (call: number) => Request | undefined;
  /** A write has failed. Nothing that depends on it is sent, nor anything later. */
  readonly failed: (error: unknown) => void;
}

/** Carries out an output, and then calls `done`. */
export type Outbox = (output: RaftOutput, done: () => void) => void;

type Messages = Pick<RaftOutput, 'requests' | 'responses'>;

/**
 * Carries out outputs in order, each one after its own write to the disk. Only heartbeats and their answers may
 * overtake, once their term is on the disk: they say nothing about the log.
 */
export function outbox(deps: OutboxDeps): Outbox {
  let writtenTerm = deps.term;
  let waiting = 0;
  let last: Promise<unknown> = Promise.resolve();
  return (output, done) => {
    const { persist } = output;
    if (waiting === 0 && persist === undefined) {
      say(deps, output);
      return done();
    }
    const { quick, slow } = sorted(deps, output, writtenTerm);
    say(deps, quick);
    waiting += 1;
    const written = persist === undefined ? undefined : deps.save(persist);
    last = Promise.all([last, written]).then(() => {
      waiting -= 1;
      writtenTerm = persist?.hardState?.term ?? writtenTerm;
      say(deps, slow);
      done();
    });
    last.catch(deps.failed);
  };
}

function say(deps: OutboxDeps, { requests, responses }: Messages): void {
  for (const request of requests) deps.send(request);
  for (const { call, response } of responses) deps.answer(call, response);
}

function sorted(
  deps: OutboxDeps,
  { requests, responses }: RaftOutput,
  writtenTerm: number,
): { readonly quick: Messages; readonly slow: Messages } {
  const mayOvertake = (question: Request | undefined, said: Request | Response) =>
    question !== undefined && isHeartbeat(question) && 'term' in said && said.term <= writtenTerm;
  const asked = Map.groupBy(requests, ({ request }) => mayOvertake(request, request));
  const answered = Map.groupBy(responses, ({ call, response }) =>
    mayOvertake(deps.questionOf(call), response),
  );
  return {
    quick: { requests: asked.get(true) ?? [], responses: answered.get(true) ?? [] },
    slow: { requests: asked.get(false) ?? [], responses: answered.get(false) ?? [] },
  };
}

/** The unanswered requests of other servers. */
export interface Calls {
  /** Resolves when `answer` is called with the number that `take` gets. */
  ask(request: Request, take: (call: number) => void): Promise<Response>;
  questionOf(call: number): Request | undefined;
  answer(call: number, response: Response): void;
  /** Rejects all open requests. */
  refuseAll(reason: Error): void;
}

interface Call extends PromiseWithResolvers<Response> {
  readonly request: Request;
}

export function createCalls(): Calls {
  const calls = new Map<number, Call>();
  let count = 0;
  return {
    ask(request, take) {
      count += 1;
      const call = { ...Promise.withResolvers<Response>(), request };
      calls.set(count, call);
      take(count);
      return call.promise;
    },
    questionOf: (call) => calls.get(call)?.request,
    answer(call, response) {
      calls.get(call)?.resolve(response);
      calls.delete(call);
    },
    refuseAll(reason) {
      for (const { reject } of calls.values()) reject(reason);
      calls.clear();
    },
  };
}
