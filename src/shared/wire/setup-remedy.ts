/** The remedy for anything that `setup` makes in Vault, as Events, logs and the doctor give it. */

import { type Advice, advise, runnable } from '../base/advice.ts';
import type { ConfiguredGrant } from './grant.ts';

/** What is known about how an installation was set up. The configuration's `namespaceRoles` fits this. */
export interface KnownSetup {
  readonly managedBy?: 'script' | 'terraform';
  readonly grants?: readonly ConfiguredGrant[];
  /** The command that Vault remembers. Only the doctor reads it. */
  readonly command?: string | undefined;
}

/**
 * Returns a phrase that begins with "run", and has a whole command line.
 * @param needsFile whether the remedy changes the access file. `setup` reads no file unless it is given one.
 */
export function setUpAgain(
  { managedBy, grants = [], command }: KnownSetup = {},
  { needsFile = grants.length > 0 } = {},
): Advice {
  const file = needsFile && !command?.includes(' -f ') ? ' -f access.yaml' : '';
  const setup = (command ?? 'kubernetes-vault setup') + file;
  const caveat = command === undefined ? " (add the flags of setup's last run)" : '';
  if (managedBy === undefined) return advise`run ${runnable(setup)}${caveat} and apply its output`;
  if (managedBy === 'script')
    return advise`run ${runnable(`${setup} > setup.sh && sh setup.sh`)}${caveat}`;
  // If a failure left the file empty, the next apply would destroy everything.
  const print = `${setup} --output terraform > printed && mv printed kubernetes-vault.tf`;
  return advise`run ${runnable(print)}${caveat}, then apply that file`;
}
