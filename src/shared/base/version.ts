import { readFileSync } from 'node:fs';

/** Defined by tools/build.ts in the bundles. */
declare const BUILD_VERSION: string | undefined;

/** The version in package.json, at build time if this is a bundle. */
export function version(): string {
  if (typeof BUILD_VERSION === 'string') return BUILD_VERSION;
  const manifest = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}
