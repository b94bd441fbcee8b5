import type { VNode } from 'preact';
import { capitalized } from '../../../shared/base/explanation.ts';
import * as say from '../describe-revisions.ts';
import type { RevisionList, RotationList, WorkloadRevisions } from '../status.ts';
import { Command, Section } from './sections.tsx';

export function Revisions({ list }: { list: RevisionList }): VNode {
  const { entries, notes } = say.shownRevisions(list);
  return (
    <Section
      title="Revisions"
      note={list.count === 0 && 'No workload is failing or has an earlier revision on record.'}
    >
      {entries.map((workload) => (
        <Workload key={`${workload.namespace}/${workload.name}`} workload={workload} />
      ))}
      <p class="quiet">{notes.join(' ')}</p>
    </Section>
  );
}

export function Rotations({ list, now }: { list: RotationList; now: string }): VNode {
  return (
    <Section title="Rotations">
      {say.rotationLines(list, now).map((line) => (
        <p key={line}>{line}</p>
      ))}
    </Section>
  );
}

/** Only a failing workload is unfolded, so that a rotation of a shared secret does not fill the page. */
function Workload({ workload }: { workload: WorkloadRevisions }): VNode {
  const { severity, message } = say.summaryOf(workload);
  return (
    <details class={`card group revisions ${severity}`} open={severity === 'problem'}>
      <summary>
        <code>{`${workload.namespace}/${workload.name}`}</code> {capitalized(message)}
      </summary>
      <ul>
        {workload.revisions.map((revision) => (
          <li key={revision.hash}>
            <p>
              <code>{revision.hash}</code>
              <br />
              {say.stateOf(revision)}
            </p>
            <p>
              {say.releaseOf(revision)}
              <br />
              {say.podsOf(revision)}
            </p>
            <div>
              {say.versionsOf(revision).map(({ text, differs }) => (
                <p key={text} class={differs ? '' : 'quiet'}>
                  {differs ? <strong>{text}</strong> : text}
                </p>
              ))}
            </div>
          </li>
        ))}
      </ul>
      {say.waysBack(workload).map(({ label, commands }) => (
        <p key={label}>
          {label}{' '}
          {commands.map((command) => (
            <Command key={command} command={command} />
          ))}
        </p>
      ))}
    </details>
  );
}
