import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** How an image starts Node. */
interface EntryPoint {
  readonly options: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Reads it from the Dockerfile. */
export function entryPointOf(image: 'controller' | 'init'): EntryPoint {
  const dockerfile = readFileSync(join(import.meta.dirname, '../../../Dockerfile'), 'utf8');
  const stage = dockerfile
    .split(/^FROM /m)
    .find((text) => text.startsWith(`runtime AS ${image}\n`));
  const entrypoint = /^ENTRYPOINT (.*)$/m.exec(stage ?? '')?.[1];
  assert.ok(stage && entrypoint, `the Dockerfile has no stage "${image}" with an entry point`);
  const words: string[] = JSON.parse(entrypoint);
  const variables = [...stage.matchAll(/^ENV (\w+)=(\S+)$/gm)].map((match) => match.slice(1));
  return { options: words.slice(1, -1), variables: Object.fromEntries(variables) };
}
