/** The recipes of config-file.md. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Reader } from '../../support/reader.ts';
import { guide } from '../../support/shop.ts';
import { checkOf, follow, soonPrints } from './developer.ts';

const EXAMPLES = join(import.meta.dirname, '../../../deploy/examples');

/** Saves the files of deploy/examples that a recipe links to. */
function saveExample(developer: Reader, pattern: string): void {
  for (const file of globSync(pattern, { cwd: EXAMPLES })) {
    developer.writes(file, readFileSync(join(EXAMPLES, file), 'utf8'));
  }
}

export async function springBoot(developer: Reader): Promise<void> {
  saveExample(developer, 'spring-boot.yaml');
  await follow(developer, guide('how-to/config-file', "Spring Boot's application.properties"));
  const imported = `kubectl exec deployment/billing -c app -- sh -c 'cat "$SPRING_CONFIG_IMPORT"'`;
  assert.match(await developer.typed(imported), /^spring\.datasource\.password=/);
}

export async function oneFile(developer: Reader): Promise<void> {
  saveExample(developer, 'one-file.yaml');
  const recipe = guide('how-to/config-file', "Mount one file at the app's own path");
  await follow(developer, recipe);
  await developer.typed('vault kv patch secret/apps/shop/search license=renewed');
  await soonPrints(developer, checkOf(recipe), 'renewed');
}

export async function allFields(developer: Reader): Promise<void> {
  saveExample(developer, 'all-fields.yaml');
  await follow(
    developer,
    guide('how-to/config-file', 'All fields as environment variables, like envFrom'),
  );
  const value = ' "a" $(b) `c` \\ ä\nd';
  await developer.typed(`vault kv patch secret/apps/shop/worker ADDED='${value}'`);
  const variables = 'kubectl exec deployment/worker -c app -- cat /proc/1/environ';
  await soonPrints(developer, variables, `ADDED=${value}\0`);
}

export async function generatedConfigMap(developer: Reader): Promise<void> {
  saveExample(developer, 'generated-configmap/*');
  const recipe = guide('how-to/config-file', "Use kustomize's configMapGenerator");
  await follow(developer, recipe);
  await developer.typed(`sed -i s/^token:/key:/ generated-configmap/feed.yaml
    kubectl apply -k generated-configmap`);
  await soonPrints(developer, checkOf(recipe), 'key: "abc123"');
}
