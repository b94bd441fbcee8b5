/** The remedy for anything that the access file determines, as Events, logs and the doctor give it. */

import { type Advice, advise, runnable } from '../base/advice.ts';
import type { Pattern } from '../base/pattern.ts';
import type { Access } from './access.ts';

/** For a message from a program that can't know how the installation is managed, such as a pod. */
export const APPLY_COMMAND = 'kubernetes-vault apply -f access.yaml';

/** What is known about how an installation was set up. The configuration's `namespaceRoles` fits this. */
export interface KnownSetup extends Partial<Access> {
  readonly managedBy?: 'script' | 'terraform';
  readonly namespaces?: readonly Pattern[];
  /** The command that Vault remembers. It says `setup`, also after `apply`. Only the doctor reads it. */
  readonly command?: string | undefined;
}

export function accessIn({ folder = '', grants = [], groups = [] }: KnownSetup = {}): Access {
  return { folder, grants, groups };
}

/**
 * Returns a phrase that begins with "run", and has all steps that update Vault and the chart's values.
 * @param needsFile whether the remedy changes the access file, which the remembered command may not read
 * @param addedFlags each after a space
 */
export function setUpAgain(
  { managedBy, grants = [], groups = [], command }: KnownSetup = {},
  { needsFile = grants.length + groups.length > 0, addedFlags = '' } = {},
): Advice {
  const remembered = command?.replace(/^kubernetes-vault setup/, '');
  const lacksFile = remembered === undefined || (needsFile && !remembered.includes(' -f '));
  const flags = (remembered ?? '') + (lacksFile ? ' -f access.yaml' : '') + addedFlags;
  if (managedBy !== 'terraform') return advise`run ${runnable(`kubernetes-vault apply${flags}`)}`;
  // If a failure left the file empty, Terraform's next run would destroy everything.
  const print = `kubernetes-vault setup${flags} --output terraform > printed && mv printed kubernetes-vault.tf`;
  // Unlike `apply`, Terraform doesn't notice a forgotten flag.
  const caveat = command === undefined ? " (add the flags of setup's last run)" : '';
  return advise`run ${runnable(print)}${caveat}, then apply that file, and upgrade the chart with the values that it outputs`;
}

/**
 * The remedy if the rules for one of `rollouts.leaseMounts` are missing. The user's own values may list the mount, and
 * adding it to `database-roles` would then let every namespace use its roles `NAMESPACE.*`.
 */
export function restoreDatabaseRoles(mount: string, setup: KnownSetup, otherwise: string): Advice {
  return advise`if access.yaml lists ${mount} under database-roles, ${setUpAgain(setup, { needsFile: true })}. Otherwise, ${otherwise}`;
}

/** The remedy if Vault denies the controllers a namespace's role. An older CLI writes a rule that OpenBao 2.7.4 can't match. */
export function repairRoleCreation(mount: string, setup: KnownSetup | undefined): Advice {
  return advise`${setUpAgain(setup)}, with a CLI of the controllers' version; if that changes nothing, remove your own values for namespaceRoles, and your own policy rules for auth/${mount}/role/`;
}
