import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** A package in package-lock.json. */
export interface LockedPackage {
  readonly version: string;
  /** `sha512-` and the archive's hash in base64. */
  readonly integrity?: string;
  /** An SPDX expression. */
  readonly license?: string;
}

/** The needed part of package-lock.json. A key is a folder, such as `node_modules/yaml`. */
export interface Lock {
  readonly version: string;
  readonly packages: Readonly<Record<string, LockedPackage>>;
}

/** The lock file of the checkout at `root`. */
export function readLock(root: string): Lock {
  return JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as Lock;
}
