/** The options of table.ts, as the code sees them: `pod-vault-addr` is the field `podVaultAddr`. */
import type { ConfigPath, Flaw } from '../../../../shared/config/problem.ts';
import { OPTIONS, type Option } from './table.ts';

type Table = typeof OPTIONS;
type Field<Name> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<Field<Rest>>}`
  : Name & string;
type Value<Row> = Row extends Option<infer T> ? T : never;

/** The flags that were given. They have no defaults yet, because a default must not override the file. */
export type SetupCommand = {
  readonly [Name in keyof Table as Field<Name>]?: Value<Table[Name]> | undefined;
};

type Defaults = {
  readonly [Name in keyof Table as Table[Name] extends { default: unknown }
    ? Field<Name>
    : never]: Value<Table[Name]>;
};

/** What `setup` is asked for, by its flags and its access file together. */
export type SetupOptions = Omit<SetupCommand, 'filename' | keyof Defaults> & Defaults;

export interface NamedOption extends Option {
  readonly name: string;
  readonly field: keyof SetupCommand;
}

export const ALL_OPTIONS: readonly NamedOption[] = Object.entries(OPTIONS).map(([name, row]) => {
  const field = name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return { ...row, name, field: field as keyof SetupCommand };
});

export const DEFAULT_OPTIONS = Object.fromEntries(
  ALL_OPTIONS.flatMap((one) => (one.default === undefined ? [] : [[one.field, one.default]])),
) as Defaults;

/** A broken rule, with the path of the value in the access file. */
export interface Contradiction extends Flaw {
  readonly path: ConfigPath;
}

/** A mistake in what `setup` was given. The message says what to do. */
export class SetupError extends Error {}
