import { type ComponentChildren, createContext, type VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { capitalized } from '../../../shared/base/explanation.ts';
import * as say from '../describe.ts';
import type { ProblemText, Status } from '../status.ts';

const PODS_AT_FIRST = 3;

export interface StatusProps {
  readonly status: Status;
}

/** `note` stands beside the title, so that a section with nothing to show takes one line. */
export function Section(props: {
  title: string;
  note?: ComponentChildren;
  children: ComponentChildren;
}): VNode {
  return (
    <section aria-label={props.title}>
      <div class="title">
        <h2>{props.title}</h2>
        <p class="quiet">{props.note}</p>
      </div>
      {props.children}
    </section>
  );
}

export const IsOutdated = createContext(false);

/** Old data can't say that something works, so it gets no tick. */
export function Mark(props: Pick<say.Summary, 'severity'>): VNode {
  const isOutdated = useContext(IsOutdated);
  const severity = isOutdated && props.severity === 'ok' ? 'notice' : props.severity;
  return (
    <span class={`mark ${severity}`} role="img" aria-label={severity}>
      {say.MARKS[severity]}
    </span>
  );
}

export function Lines({ lines }: { lines: readonly say.Summary[] }): VNode {
  return (
    <ul class="lines">
      {lines.map(({ severity, message }) => (
        <li key={message}>
          <Mark severity={severity} /> {message}
        </li>
      ))}
    </ul>
  );
}

/** A line breaks between the words of a command, or else after a dot, but not within a flag such as `-n`. */
export function Command({ command }: { command: string }): VNode {
  const words = command
    .split(' ')
    .map((word, at) => [
      at > 0 && ' ',
      <span key={at}>{word.split(/(?<=\.)/).map((part) => [part, <wbr key={part} />])}</span>,
    ]);
  return <code class="command">{words}</code>;
}

export function Remedy({ remedy, commands }: Pick<ProblemText, 'remedy' | 'commands'>): VNode {
  // One command can begin with another, so the longest comes first.
  const [command, ...others] = commands.toSorted((a, b) => b.length - a.length);
  if (command === undefined) return <>{remedy}</>;
  const parts = remedy
    .split(command)
    .map((text, at) => [
      at > 0 && <Command command={command} />,
      <Remedy key={at} remedy={text} commands={others} />,
    ]);
  return <>{parts}</>;
}

/** Pods that are just starting come and go. As cards, they would make the page jump. */
export function Waiting({ status }: StatusProps): VNode {
  const waiting = say.waitingGroups(status);
  const starting = waiting.groups.filter(({ severity }) => severity === 'notice');
  const stuck = waiting.groups.filter(({ severity }) => severity !== 'notice');
  const count = status.waiting.count - status.waiting.problems;
  return (
    <Section title="Waiting pods">
      <Groups all={{ ...waiting, groups: stuck }} />
      <details>
        <summary>Starting normally: {say.counted(count, 'pod')}</summary>
        {starting.map((group) => (
          <Group key={group.id} group={group} advice="If this lasts:" />
        ))}
      </details>
    </Section>
  );
}

export function FailedPods({ status }: StatusProps): VNode {
  return (
    <Section title="Failed pods">
      <Groups all={say.failedGroups(status)} />
    </Section>
  );
}

export function Running({ status, isFiltered }: StatusProps & { isFiltered: boolean }): VNode {
  const { gap, checked } = status.expiring;
  const running = say.runningGroups(status);
  const age = checked && `Checked within the last ${say.between(checked, status.time)}.`;
  return (
    <Section
      title="Running pods"
      note={
        gap ?? (running.groups.length === 0 ? `No secret is stale or expires soon. ${age}` : age)
      }
    >
      <Groups all={running} />
      <Lines lines={say.otherPods(status, isFiltered)} />
    </Section>
  );
}

export function RolloutList({ status }: StatusProps): VNode {
  const all = say.rolloutGroups(status);
  return (
    <Section
      title="Rollouts"
      note={
        all.groups.length === 0
          ? 'No workload is rolling, stuck or outdated.'
          : say.rolloutQueue(status)
      }
    >
      <Groups all={all} />
    </Section>
  );
}

function Groups({ all }: { all: say.ShownGroups }): VNode {
  return (
    <>
      {all.groups.map((group) => (
        <Group key={group.id} group={group} advice="What to do:" />
      ))}
      <p class="quiet">{say.omitted(all)}</p>
    </>
  );
}

function Group({ group, advice }: { group: say.ShownGroup; advice: string }): VNode {
  const { severity, message, count, pods, when, unit = 'pod' } = group;
  const items = pods.map(({ namespace, name, role, time }) => (
    <li key={`${namespace}/${name}`}>
      <code>{`${namespace}/${name}`}</code>{' '}
      <span class="quiet">{say.withRole({ role }, when(time)).join(' · ')}</span>
    </li>
  ));
  return (
    <article class={`card group ${severity}`}>
      <h3>
        <span class="badge">{say.counted(count, unit)}</span> {message}
      </h3>
      <p>
        <strong>{advice}</strong> <Remedy {...group} />
      </p>
      <ul>{items.slice(0, PODS_AT_FIRST)}</ul>
      {count > PODS_AT_FIRST && (
        <details>
          <summary>{say.counted(count - PODS_AT_FIRST, `more ${unit}`)}</summary>
          <ul>{items.slice(PODS_AT_FIRST)}</ul>
          {count > pods.length && <p class="quiet">Use the filter to find the others.</p>}
        </details>
      )}
    </article>
  );
}

export function FailureList({ status }: StatusProps): VNode {
  const { failures, time } = status;
  return (
    <Section title={say.failuresTitle(status)} note={failures.length === 0 && 'None.'}>
      {failures.map((row) => {
        const resolution = say.resolutionOf(row);
        const facts = say.withRole(row, `${say.between(row.time, time)} ago`);
        return (
          <article key={`${row.namespace} ${row.role}`} class="card">
            <p>
              <code>{`${row.namespace}/${row.name}`}</code>{' '}
              <span class="quiet">
                {facts.join(' · ')}
                {row.count > 1 && ` · ${say.counted(row.count, 'failure')} with this role`}
              </span>
            </p>
            {resolution && (
              <p>
                <Mark severity={resolution.severity} /> {capitalized(resolution.message)}
              </p>
            )}
            <p class="quiet">
              {resolution && 'The warning was: '}
              {row.message}
            </p>
          </article>
        );
      })}
    </Section>
  );
}
