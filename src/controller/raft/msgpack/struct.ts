import { MsgpackError, type MsgpackReader } from './reader.ts';
import type { MsgpackWriter } from './writer.ts';

/** How one field of a Go struct is written and read. */
export interface Field<T> {
  /** Go's zero value, for a field that is missing. */
  readonly zero: T;
  write(writer: MsgpackWriter, value: T): void;
  read(reader: MsgpackReader): T;
  /** Whether the field is left out of the struct when it has this value. */
  omits?(value: T): boolean;
}

/** The fields of a Go struct, in alphabetical order, as Go writes them. */
export type Fields<T> = { readonly [Key in keyof T]: Field<T[Key]> };

export const bool: Field<boolean> = {
  zero: false,
  write: (writer, value) => writer.bool(value),
  read: (reader) => reader.bool(),
};

export const uint8 = unsigned(0xff);
export const uint16 = unsigned(0xffff);
export const uint32 = unsigned(0xffff_ffff);
/** Up to 2^53 - 1. Larger numbers are refused. */
export const uint64 = unsigned(Number.MAX_SAFE_INTEGER);

/** Within 2^53. Also used for Go's int. */
export const int64: Field<number> = {
  zero: 0,
  write: (writer, value) => writer.int(value),
  read: (reader) => reader.integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
};

export const text: Field<string> = {
  zero: '',
  write: (writer, value) => writer.text(value),
  read: (reader) => reader.text(),
};

const NO_BYTES = new Uint8Array(0);

/** Go's []byte. Empty bytes are written as nil, as Go programs do. */
export const bytes: Field<Uint8Array> = {
  zero: NO_BYTES,
  write: (writer, value) => (value.length === 0 ? writer.nil() : writer.raw(value)),
  read: (reader) => reader.raw(),
};

/** Go's `omitempty`. */
export function omitEmpty<T extends Uint8Array | string | number | boolean>(
  field: Field<T>,
): Field<T> {
  const isEmpty = (value: T) =>
    value instanceof Uint8Array ? value.length === 0 : value === field.zero;
  return { ...field, omits: isEmpty };
}

/** A slice of at most `most` items. Go's nil slice becomes an empty one. */
export function arrayOf<T>(item: Field<T>, most: number): Field<readonly T[]> {
  return {
    zero: [],
    write: (writer, values) => {
      writer.array(values.length);
      for (const value of values) item.write(writer, value);
    },
    read: (reader) => {
      const values: T[] = [];
      for (let left = atMost(most, reader.array()); left > 0; left -= 1) {
        values.push(readOrZero(reader, item));
      }
      return values;
    },
  };
}

/** A map with text keys, of at most `most` items. It is written in the order of insertion. */
export function mapOf<T>(item: Field<T>, most: number): Field<ReadonlyMap<string, T>> {
  return {
    zero: new Map(),
    write: (writer, values) => {
      writer.map(values.size);
      for (const [key, value] of values) {
        writer.text(key);
        item.write(writer, value);
      }
    },
    read: (reader) => {
      const values = new Map<string, T>();
      for (let left = atMost(most, reader.map()); left > 0; left -= 1) {
        values.set(reader.text(), readOrZero(reader, item));
      }
      return values;
    },
  };
}

/** A struct, which can be a field of another one. */
export function struct<T extends object>(fields: Fields<T>): Field<T> {
  return {
    zero: zeroOf(fields),
    write: (writer, value) => writeFields(writer, fields, value),
    read: (reader) => readFields(reader, fields),
  };
}

function writeFields<T extends object>(writer: MsgpackWriter, fields: Fields<T>, value: T): void {
  const kept = keysOf(fields).filter((key) => !fields[key].omits?.(value[key]));
  writer.map(kept.length);
  for (const key of kept) {
    writer.text(String(key));
    fields[key].write(writer, value[key]);
  }
}

/** Reads like Go: unknown fields are skipped, and missing ones have their zero value. */
function readFields<T extends object>(reader: MsgpackReader, fields: Fields<T>): T {
  const value = zeroOf(fields);
  for (let left = reader.map(); left > 0; left -= 1) {
    const key = reader.text();
    if (isKey(fields, key)) readField(reader, fields, value, key);
    else reader.skip();
  }
  return value;
}

function readField<T extends object>(
  reader: MsgpackReader,
  fields: Fields<T>,
  value: T,
  key: keyof T,
): void {
  value[key] = readOrZero(reader, fields[key]);
}

function readOrZero<T>(reader: MsgpackReader, field: Field<T>): T {
  return reader.skipNil() ? field.zero : field.read(reader);
}

function zeroOf<T extends object>(fields: Fields<T>): T {
  return Object.fromEntries(keysOf(fields).map((key) => [key, fields[key].zero])) as T;
}

function keysOf<T extends object>(fields: Fields<T>): (keyof T)[] {
  return Object.keys(fields).filter((key) => isKey(fields, key));
}

function isKey<T extends object>(fields: Fields<T>, key: string): key is string & keyof T {
  return Object.hasOwn(fields, key);
}

/** One byte of input can become an object of hundreds of bytes, so the number of items is limited, too. */
function atMost(most: number, count: number): number {
  if (count > most) throw new MsgpackError('malformed', `${count} items, more than ${most}`);
  return count;
}

function unsigned(most: number): Field<number> {
  return {
    zero: 0,
    write: (writer, value) => writer.uint(value),
    read: (reader) => reader.integer(0, most),
  };
}
