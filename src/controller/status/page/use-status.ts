import { useEffect, useState } from 'preact/hooks';
import type { Summary } from '../describe.ts';
import { CURRENT_FOR_MS } from '../headline.ts';
import type { Status } from '../status.ts';

const POLL_MS = 1_000;
const DEADLINE_MS = 30_000;
const DISCONNECTED =
  'check that kubernetes-vault status --web, or your port-forward, is still running';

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
  readonly outdated: Summary | undefined;
}

/** A hidden tab asks nothing, so a forgotten one costs the controllers nothing. */
export function useStatus(filter: string, isPaused: boolean): Polled {
  const [answer, setAnswer] = useState<Answer>();
  const [error, setError] = useState<string>();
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
      if (typeof next !== 'string') setAnswer(next);
      setError(typeof next === 'string' ? next : undefined);
      if (!isPaused) timer = setTimeout(() => void poll(), POLL_MS);
    };
    if (!isHidden && !(isPaused && answer?.filter === filter)) void poll();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [filter, isPaused, isHidden]);

  const ageMs = answer ? Date.now() - answer.askedAt : 0;
  const whyOutdated = (): Summary | undefined => {
    if (isHidden) return { severity: 'notice', message: 'Not updated in the background' };
    if (isPaused) return { severity: 'notice', message: 'Updates are paused' };
    if (error) return { severity: 'warning', message: `No current data: ${error}` };
    if (ageMs > CURRENT_FOR_MS)
      return { severity: 'warning', message: 'No current data: waiting for an answer' };
    return answer?.filter === filter ? undefined : { severity: 'notice', message: 'Loading' };
  };
  return { answer, ageMs, outdated: whyOutdated() };
}

/** Returns a string that says why there is no answer. */
async function load(filter: string, stop: AbortSignal): Promise<Answer | string> {
  const askedAt = Date.now();
  try {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(DEADLINE_MS)]);
    const response = await fetch(`/status.json?filter=${encodeURIComponent(filter)}`, { signal });
    return response.ok ? { status: await response.json(), filter, askedAt } : await response.text();
  } catch {
    return DISCONNECTED;
  }
}
