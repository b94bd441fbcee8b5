/** The status page. It runs in the browser, and shows `/status.json`. */
import { render, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { MARKS, type Verdict } from '../describe.ts';
import { headline } from '../headline.ts';
import { isOfLeader, type Status } from '../status.ts';
import { Deliveries } from './deliveries.tsx';
import { OldestChecks } from './oldest-checks.tsx';
import style from './page.css';
import { Revisions, Rotations } from './revisions.tsx';
import { Controllers, FailureTable, Mark, RolloutList, Running, Waiting } from './sections.tsx';
import { WriterList } from './writers.tsx';

const POLL_MS = 1_000;
const DEADLINE_MS = 30_000;
const DISCONNECTED =
  'check that kubernetes-vault status --web, or your port-forward, is still running';

interface Polled {
  /** The last one that arrived. */
  readonly status?: Status;
  readonly error?: string;
}

function Page(): VNode {
  const [filter, setFilter] = useState(new URLSearchParams(location.search).get('filter') ?? '');
  const [isPaused, setPaused] = useState(false);
  const { status, error } = useStatus(filter, isPaused);
  const verdict: Verdict = error
    ? { severity: 'warning', text: `No current data: ${error}` }
    : status
      ? headline(status, filter.trim() !== '')
      : { severity: 'notice', text: 'Loading' };
  useEffect(() => {
    document.title = `${MARKS[verdict.severity]} ${verdict.text} · kubernetes-vault`;
  });
  useEffect(() => {
    history.replaceState(null, '', filter ? `?filter=${encodeURIComponent(filter)}` : '.');
  }, [filter]);
  return (
    <>
      <header>
        <h1>kubernetes-vault</h1>
        <FilterBox filter={filter} onChange={setFilter} />
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Resume updates' : 'Pause updates'}
        </button>
      </header>
      <main class={error ? 'stale' : ''}>
        <p role="status" class={`headline ${verdict.severity}`}>
          <Mark severity={verdict.severity} /> {verdict.text}
        </p>
        {status && <Sections status={status} />}
      </main>
    </>
  );
}

function FilterBox({ filter, onChange }: { filter: string; onChange(to: string): void }): VNode {
  return (
    <input
      type="search"
      aria-label="Filter by namespace, role or pod"
      placeholder="Filter: any text, namespace:shop, role:web, pod:web-0"
      maxLength={500}
      value={filter}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

function Sections({ status }: { status: Status }): VNode {
  const isLeader = isOfLeader(status);
  return (
    <>
      <div>
        {status.leader && headline(status, false).severity === 'notice' && (
          <p class="card">
            Forward the port of the pod <code>{status.leader.pod}</code>, or run{' '}
            <code>kubernetes-vault status --web</code>, which follows the leader.
          </p>
        )}
        {isLeader && <Waiting status={status} />}
        {isLeader && <Running status={status} />}
        {isLeader && <OldestChecks status={status} />}
        {isLeader && <WriterList list={status.writers} now={status.time} />}
        {isLeader && status.rollouts && <RolloutList status={status} />}
        {isLeader && status.revisions && <Revisions list={status.revisions} />}
        {isLeader && !!status.rotations?.count && (
          <Rotations list={status.rotations} now={status.time} />
        )}
        <Deliveries status={status} />
        {isLeader && <FailureTable status={status} />}
      </div>
      <Controllers status={status} />
    </>
  );
}

/** A hidden tab asks nothing, so a forgotten one costs the controllers nothing. */
function useStatus(filter: string, isPaused: boolean): Polled {
  const [polled, setPolled] = useState<Polled>({});
  useEffect(() => {
    let isCurrent = true;
    let timer: number | undefined;
    const poll = async () => {
      const next = document.hidden ? undefined : await load(filter);
      if (!isCurrent) return;
      if (next) setPolled((last) => (next.status ? next : { ...last, ...next }));
      if (!isPaused) timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [filter, isPaused]);
  return polled;
}

async function load(filter: string): Promise<Polled> {
  try {
    const signal = AbortSignal.timeout(DEADLINE_MS);
    const response = await fetch(`/status.json?filter=${encodeURIComponent(filter)}`, { signal });
    return response.ok ? { status: await response.json() } : { error: await response.text() };
  } catch {
    return { error: DISCONNECTED };
  }
}

const sheet = new CSSStyleSheet();
sheet.replaceSync(style);
document.adoptedStyleSheets = [sheet];
render(<Page />, document.body);
