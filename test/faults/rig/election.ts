import assert from 'node:assert/strict';
import type { Figures } from './figures.ts';

export type Engine = 'lease' | 'raft';

/** The controllers' election: ELECTION, as in their configuration. */
export const ENGINE: Engine = engineOf(process.env['ELECTION'] || 'lease');

function engineOf(name: string): Engine {
  if (name === 'lease' || name === 'raft') return name;
  throw new Error(`ELECTION is ${name}, and not lease or raft`);
}

/**
 * Compares the causes of all takeovers with those that are possible with this election. A Raft leader that is
 * deposed releases the Lease while the next one is elected, so either can come first.
 */
export function expectWays(
  { ways }: Pick<Figures, 'ways'>,
  expected: Readonly<Record<Engine, RegExp>>,
): void {
  assert.match(ways.join(' '), expected[ENGINE]);
}
