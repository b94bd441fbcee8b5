/** Reads the chart's values in the working directory. */
import { accessSync, constants, existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { messageOf } from '../../../shared/base/errors.ts';
import { type Fields, fields } from '../../../shared/base/json.ts';
import { readTextSync } from '../../../shared/base/user-text.ts';
import { Refusal } from './refusal.ts';

export const FILE_NAMES = {
  /** Earlier versions wrote a copy of the generated values here. Once it is edited, it is the user's. */
  legacy: 'values.yaml',
  /** Rewritten whenever it differs. */
  generated: 'values.setup.yaml',
  /** The user's. It is created empty, and never changed. */
  own: 'values.own.yaml',
} as const;

type Role = keyof typeof FILE_NAMES;

export interface ValuesFile {
  readonly text: string;
  readonly values: Fields;
}

export type ValuesFiles = { readonly [Name in Role]: ValuesFile | undefined };

export function readValuesFiles(directory: string): ValuesFiles {
  const read = (name: string): ValuesFile | undefined => {
    const path = join(directory, name);
    if (!existsSync(path)) return undefined;
    try {
      const text = readTextSync(path);
      return { text, values: parseValues(text) };
    } catch (error) {
      throw new Refusal(`Cannot read ${name}: ${messageOf(error)}`);
    }
  };
  const { legacy, generated, own } = FILE_NAMES;
  return { legacy: read(legacy), generated: read(generated), own: read(own) };
}

/** Leaves syntax errors to Helm, because another tool may fill the file in first. */
export function parseValues(text: string): Fields {
  const documents = parseAllDocuments(text, {
    version: '1.1',
    uniqueKeys: false,
    logLevel: 'silent',
  });
  return Object.assign({}, ...documents.map((document) => fields(document.toJS())));
}

/** @param key such as `vault.ca.pem` */
export function valueAt(values: unknown, key: string | readonly string[]): unknown {
  const steps = typeof key === 'string' ? key.split('.') : key;
  return steps.reduce((inside, step) => fields(inside)[step], values);
}

/** The values of this cluster's last run in this directory. */
export function lastValues(situation: {
  readonly files: ValuesFiles;
  readonly names: { readonly accounts: string };
}): Fields | undefined {
  const { generated, legacy } = situation.files;
  return [generated?.values, legacy?.values].find(
    (values) => valueAt(values, 'namespaceRoles.loginMount') === situation.names.accounts,
  );
}

export function requireWritable(directory: string, name: string, isDeleted: boolean): void {
  const path = join(directory, name);
  try {
    accessSync(existsSync(path) && !isDeleted ? path : directory, constants.W_OK);
  } catch {
    throw new Refusal(`Cannot change ${name} in ${directory}.`);
  }
}
