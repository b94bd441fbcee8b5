/** How `setup` was called. Vault remembers that, so that a later run with a forgotten flag takes nothing away. */
import { quoted } from '../../../shared/base/shell-quote.ts';
import {
  ALL_OPTIONS,
  type NamedOption,
  type SetupCommand,
  type SetupOptions,
} from './options/options.ts';
import type { Invocation } from './plan.ts';

const GUARDED = ALL_OPTIONS.filter(({ flag }) => flag?.later === 'guarded');
/** The command is part of a policy's text, so another order would be a change in Vault. There, the cluster comes first. */
const REMEMBERED = ALL_OPTIONS.filter(({ flag }) => flag?.later === 'remembered').sort(
  (a, b) => Number(b.name === 'cluster') - Number(a.name === 'cluster'),
);

export function invocationOf(flags: SetupCommand, options: Partial<SetupOptions>): Invocation {
  const words = [...GUARDED, ...REMEMBERED].flatMap((option) => {
    // Only keys have mappings as their values.
    const value = flags[option.field] as string | number | boolean | string[] | undefined;
    if (!value && typeof value !== 'number') return [];
    return value === true ? flagOf(option) : [flagOf(option), asWord(String(value))];
  });
  const given: SetupCommand = { ...options, ...flags };
  return {
    command: ['kubernetes-vault setup', ...words].join(' '),
    omitted: GUARDED.filter(({ field }) => given[field] === undefined).map(flagOf),
  };
}

/** A later run looks for a flag in the last command by its text. Of the short forms, Vault has only ever stored `-f`. */
function flagOf({ name }: NamedOption): string {
  return name === 'filename' ? '-f' : `--${name}`;
}

/** The command becomes a comment in a policy, which ends with its line, and in which Vault still looks for templates. */
function asWord(value: string): string {
  return /^[\w@+=:,./-]+$/.test(value) ? value : quoted(value.replace(/\p{Cc}|\{\{|\}\}/gu, '?'));
}
