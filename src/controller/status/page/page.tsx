/** The status page. It runs in the browser, and shows `/status.json`. */
import { render, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { MARKS } from '../describe.ts';
import { aged, ageOfData, headline, type Overview, outdatedHeadline } from '../headline.ts';
import { isOfLeader, type Status } from '../status.ts';
import { Controllers } from './controllers.tsx';
import { Deliveries } from './deliveries.tsx';
import { OldestChecks } from './oldest-checks.tsx';
import style from './page.css';
import { Revisions, Rotations } from './revisions.tsx';
import {
  FailedPods,
  FailureList,
  IsOutdated,
  Lines,
  Mark,
  Remedy,
  RolloutList,
  Running,
  Waiting,
} from './sections.tsx';
import { useStatus } from './use-status.ts';
import { WriterList } from './writers.tsx';

function Page(): VNode {
  const [filter, setFilter] = useState(new URLSearchParams(location.search).get('filter') ?? '');
  const [isPaused, setPaused] = useState(false);
  const { answer, ageMs, outdated } = useStatus(filter, isPaused);
  const isFiltered = Boolean(answer?.filter.trim());
  const top: Overview = !answer
    ? { severity: 'notice', message: 'Loading', more: [], ...outdated }
    : outdated
      ? outdatedHeadline(answer.status, isFiltered, outdated)
      : headline(answer.status, isFiltered);
  useLayoutEffect(() => {
    document.title = `${MARKS[top.severity]} ${top.message} · kubernetes-vault`;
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
      <main class={outdated ? 'outdated' : ''}>
        <IsOutdated value={outdated !== undefined}>
          {answer && outdated && (
            <p class={`age ${outdated.severity}`}>{ageOfData(answer.status, ageMs)}</p>
          )}
          <Top {...top} />
          {answer && (
            <Sections status={aged(answer.status, outdated ? ageMs : 0)} isFiltered={isFiltered} />
          )}
        </IsOutdated>
      </main>
    </>
  );
}

function Top({ severity, message, remedy, commands = [], details, more }: Overview): VNode {
  return (
    <div class={`headline ${severity}`}>
      <p role="status">
        <Mark severity={severity} /> {message}
      </p>
      {remedy && (
        <p>
          <strong>What to do:</strong> <Remedy remedy={remedy} commands={commands} />
        </p>
      )}
      {details && (
        <details>
          <summary>Errors</summary>
          {details}
        </details>
      )}
      <Lines lines={more} />
    </div>
  );
}

function FilterBox({ filter, onChange }: { filter: string; onChange(to: string): void }): VNode {
  return (
    <input
      type="search"
      aria-label="Filter by namespace, role or pod"
      placeholder="Filter: text, namespace:shop, pod:web-0"
      maxLength={500}
      value={filter}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

function Sections({ status, isFiltered }: { status: Status; isFiltered: boolean }): VNode {
  const isLeader = isOfLeader(status);
  return (
    <div class="sections">
      <div>
        {isLeader && <Waiting status={status} />}
        {!!status.failed?.count && <FailedPods status={status} />}
        {isLeader && <Running status={status} isFiltered={isFiltered} />}
        {isLeader && <OldestChecks status={status} />}
        {isLeader && <WriterList list={status.writers} now={status.time} />}
        {isLeader && status.rollouts && <RolloutList status={status} />}
        {isLeader && status.revisions && <Revisions list={status.revisions} />}
        {isLeader && !!status.rotations?.count && (
          <Rotations list={status.rotations} now={status.time} />
        )}
        <Deliveries status={status} />
        {isLeader && <FailureList status={status} />}
      </div>
      <Controllers status={status} />
    </div>
  );
}

const sheet = new CSSStyleSheet();
sheet.replaceSync(style);
document.adoptedStyleSheets = [sheet];
render(<Page />, document.body);
