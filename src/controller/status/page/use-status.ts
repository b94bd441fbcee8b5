import { useEffect, useState } from 'preact/hooks';
import { CURRENT_FOR_MS, type Headline, NO_ANSWER_YET } from '../headline.ts';
import type { Status } from '../status.ts';

const POLL_MS = 1_000;
const DEADLINE_MS = 30_000;
const DISCONNECTED: Headline = {
  severity: 'warning',
  message: 'No current data: this page has lost its connection',
  remedy: 'check that kubernetes-vault status --web, or your port-forward, is still running',
};

interface Answer {
  readonly status: Status;
  readonly filter: string;
  /** By the wall clock, which goes on while a laptop sleeps. */
  readonly askedAt: number;
}

interface Polled {
  /** The last one that arrived. */
  readonly answer: Answer | undefined;
  readonly ageMs: number;
  /** Why that answer is not current. */
  readonly outdated: Headline | undefined;
}

/** A hidden tab asks nothing, so a forgotten one costs the controllers nothing. */
export function useStatus(filter: string, isPaused: boolean): Polled {
  const [answer, setAnswer] = useState<Answer>();
  const [failure, setFailure] = useState<Headline>();
  const [, setNow] = useState(0);
  useEffect(() => {
    const tick = () => setNow(Date.now());
    setInterval(tick, POLL_MS);
    document.addEventListener('visibilitychange', tick);
  }, []);
  const isHidden = document.hidden;
  useEffect(() => {
    const stop = new AbortController();
    let timer: number | undefined;
    const poll = async () => {
      const next = await load(filter, stop.signal);
      if (stop.signal.aborted) return;
      if ('status' in next) setAnswer(next);
      setFailure('status' in next ? undefined : next);
      if (!isPaused) timer = setTimeout(() => void poll(), POLL_MS);
    };
    if (!isHidden && !(isPaused && answer?.filter === filter)) void poll();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [filter, isPaused, isHidden]);

  const ageMs = answer ? Date.now() - answer.askedAt : 0;
  const whyOutdated = (): Headline | undefined => {
    if (isHidden) return { severity: 'notice', message: 'Not updated in the background' };
    if (isPaused) return { severity: 'notice', message: 'Updates are paused' };
    if (failure) return failure;
    if (ageMs > CURRENT_FOR_MS) return NO_ANSWER_YET;
    return answer?.filter === filter ? undefined : { severity: 'notice', message: 'Loading' };
  };
  return { answer, ageMs, outdated: whyOutdated() };
}

/** Without a status, returns the headline that says why. */
async function load(filter: string, stop: AbortSignal): Promise<Answer | Headline> {
  const askedAt = Date.now();
  try {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(DEADLINE_MS)]);
    const response = await fetch(`/status.json?filter=${encodeURIComponent(filter)}`, { signal });
    const body = await response.json();
    return response.ok ? { status: body, filter, askedAt } : body;
  } catch {
    return DISCONNECTED;
  }
}
