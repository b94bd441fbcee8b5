import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { capitalized } from '../../../shared/base/explanation.ts';
import { between, counted, deliveryTimes, lateDeliveries, ms, percentile } from '../describe.ts';
import { type DeliveredPod, deliveryKey } from '../status.ts';
import { Section, type StatusProps } from './sections.tsx';

const STEPS = [
  { key: 'mintedMs', column: 'Minted after', label: 'seen → minted by Vault' },
  { key: 'pushedMs', column: 'Pushed after', label: '→ pushed to the pod' },
  { key: 'exchangedMs', column: 'Exchanged after', label: '→ exchanged for a token' },
] as const;

const ROWS_AT_FIRST = 5;
/** Keeps a few bars from filling the whole width. */
const MIN_SLOTS = 30;

export function Deliveries({ status }: StatusProps): VNode {
  const { deliveries, time } = status;
  const [showsAll, setShowsAll] = useState(false);
  const all = counted(deliveries.length, 'delivery', 'deliveries');
  const late = lateDeliveries(status);
  const note = deliveryTimes(deliveries) ?? (late ? '' : 'none on record.');
  return (
    <Section title="Deliveries" note={capitalized(note)}>
      {late && <p>{capitalized(late)}.</p>}
      {deliveries.length > 0 && (
        <div class="card deliveries">
          <Chart deliveries={deliveries} />
          <Table
            deliveries={deliveries.slice(0, showsAll ? undefined : ROWS_AT_FIRST)}
            now={time}
          />
          {deliveries.length > ROWS_AT_FIRST && (
            <button type="button" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
              {showsAll ? 'Show fewer' : `Show all ${all}`}
            </button>
          )}
        </div>
      )}
    </Section>
  );
}

/** A narrow screen has no room for the table's head, and shows each `data-label` instead. */
function Table({ deliveries, now }: { deliveries: readonly DeliveredPod[]; now: string }): VNode {
  return (
    <table>
      <thead>
        <tr>
          {['Pod', 'Role', 'Seen', ...STEPS.map(({ column }) => column)].map((column) => (
            <th key={column}>{column}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {deliveries.map((one) => (
          <tr key={deliveryKey(one)}>
            <td>
              <code>{`${one.namespace}/${one.name}`}</code>
            </td>
            <td data-label="Role">{one.role}</td>
            <td data-label="Seen">{between(one.seen, now)} ago</td>
            {STEPS.map(({ key, column }) => (
              <td key={key} data-label={column}>
                {ms(one[key])}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** One bar for each delivery, the latest on the right. */
function Chart({ deliveries }: { deliveries: readonly DeliveredPod[] }): VNode {
  const slots = Math.max(MIN_SLOTS, deliveries.length);
  const longest = percentile(deliveries, 100);
  // One pod that has waited for an hour must not flatten all other bars.
  const top = Math.max(1, Math.min(longest, 2 * percentile(deliveries, 90)));
  return (
    <figure>
      <p class="quiet">{`${ms(top)}${longest > top ? ' or more' : ''}`}</p>
      <svg
        viewBox={`0 ${-top} ${slots} ${top}`}
        preserveAspectRatio="none"
        role="img"
        aria-label="The time of each delivery, as in the table below"
      >
        {deliveries.toReversed().map((one, x) => (
          <g key={deliveryKey(one)} transform={`translate(${x})`}>
            <title>{`${one.namespace}/${one.name}: ${ms(one.exchangedMs)}`}</title>
            {STEPS.toReversed().map(({ key }) => (
              <rect key={key} class={key} y={-one[key]} width={0.8} height={one[key]} />
            ))}
          </g>
        ))}
      </svg>
      <figcaption class="quiet">
        {STEPS.map(({ key, label }) => (
          <span key={key} class={key}>
            {label}
          </span>
        ))}
        Latest on the right
      </figcaption>
    </figure>
  );
}
