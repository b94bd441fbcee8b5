/** How `setup` was called. Vault remembers that, so that a later run with a forgotten flag takes nothing away. */
import { quoted } from '../../shared/base/shell-quote.ts';
import type { SetupCommand, SetupOptions } from './options/options.ts';
import type { Invocation } from './plan.ts';

/** The flags whose absence only the remembered command reveals. For the others, the mounts and roles do. */
const GUARDED = {
  filename: '-f',
  registry: '--registry',
  podVaultAddr: '--pod-vault-addr',
  podVaultCacert: '--pod-vault-cacert',
  podVaultServerName: '--pod-vault-server-name',
  copyKeys: '--copy-keys',
} as const;
const FLAGS = {
  ...GUARDED,
  cluster: '--cluster',
  kv: '--kv',
  folder: '--folder',
  namespaces: '--namespaces',
  namespace: '--namespace',
} as const;

export function invocationOf(flags: SetupCommand, options: Partial<SetupOptions>): Invocation {
  const words = Object.entries(FLAGS).flatMap(([key, flag]) => {
    const value = flags[key as keyof typeof FLAGS];
    if (!value) return [];
    return value === true ? flag : [flag, asWord([value].flat().join())];
  });
  const given: SetupCommand = { ...options, ...flags };
  return {
    command: ['kubernetes-vault setup', ...words].join(' '),
    omitted: Object.entries(GUARDED).flatMap(([key, flag]) =>
      given[key as keyof typeof GUARDED] === undefined ? flag : [],
    ),
  };
}

/** The command becomes a comment in a policy, which ends with its line, and in which Vault still looks for templates. */
function asWord(value: string): string {
  return /^[\w@+=:,./-]+$/.test(value) ? value : quoted(value.replace(/\p{Cc}|\{\{|\}\}/gu, '?'));
}
