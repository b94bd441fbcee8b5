/**
 * Whatever values the chart of the last release accepts, today's chart accepts too. A run of Helm takes a quarter of a second,
 * so each run tries many variations at once.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Document, parse } from 'yaml';
import { isObject } from '../../../../src/shared/base/json.ts';
import { helm } from '../../../support/chart/helm.ts';
import {
  assertOnlyDeliberate,
  checkOutLastRelease,
  type Difference,
  SEED,
  TODAY,
} from '../../../support/former/comparison.ts';
import {
  describe,
  type Variation,
  variationsOf,
  varied,
} from '../../../support/former/variations.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

/** Files of values, and values on top of them, that switch on most parts of each chart. */
const SAMPLES = {
  'kubernetes-vault': {
    files: ['test/real/chart/values/everything.yaml'],
    values: `
      global: { imageRegistry: registry.example, imagePullSecrets: [shared] }
      namespaceRoles: { enabled: true }
      rollouts: { enabled: true }
      injection:
        { enabled: true, agentAnnotations: false, ca: { configMap: ca }, imagePullSecrets: [{ name: a }], env: { A: b } }
      metrics: { prometheusRule: { enabled: true }, dashboard: { enabled: true } }`,
  },
  'vault-secrets': {
    files: [],
    values: `
      global: { imageRegistry: registry.example, imagePullSecrets: [{ name: shared }] }
      imagePullSecrets: [{ name: registry }]
      podAnnotations: { example/annotation: a }
      podLabels: { example/label: a }
      tolerations: [{ operator: Exists }]
      secrets:
        db:
          from: [secret/db]
          keys: { a: 'secret/db#a' }
          binaryKeys: { b: 'secret/db#b' }
          constants: { c: text }
          type: Opaque
          labels: { team: shop }
          annotations: { team: shop }
          namespaces: [shop]
          takeOver: true`,
  },
} as const;

type Chart = keyof typeof SAMPLES;

/** The chart's sample, with these files of that version below it. */
function sampleOf(chart: Chart, root: string, ...below: readonly string[]): object {
  const files = [...below, ...SAMPLES[chart].files];
  const texts = files.map((file) => readFileSync(join(root, file), 'utf8'));
  return [...texts, SAMPLES[chart].values].map((text) => parse(text)).reduce(merged);
}

function merged(lower: unknown, upper: unknown): unknown {
  if (!(isObject(lower) && isObject(upper))) return upper;
  const both = Object.entries(upper).map(([key, value]) => [key, merged(lower[key], value)]);
  return { ...lower, ...Object.fromEntries(both) };
}

const folder = new ScratchFolder('release-values');
let runs = 0;

/** Returns Helm's refusal of the sample with these variations, if it refuses them. */
type Render = (variations: readonly Variation[]) => Promise<string | undefined>;

/** @param everyValue today's sample and defaults, to which the variations refer */
function renderer(chart: Chart, checkout: string, everyValue: object): Render {
  // A release gets its own files, because it refuses the keys that were added later.
  const sample = sampleOf(chart, checkout);
  const path = join(checkout, 'deploy/helm', chart);
  return async (variations) => {
    const values = new Document(sample);
    const changed = new Document(varied(everyValue, variations));
    for (const variation of variations) {
      // Helm replaces a list as a whole.
      const inList = variation.path.findIndex((step) => typeof step === 'number');
      const key = inList < 0 ? variation.path : variation.path.slice(0, inList);
      values.setIn(key, changed.getIn(key, true));
    }
    const file = folder.write(`${runs++}.json`, JSON.stringify(values));
    const flags = ['--namespace=kubernetes-vault', '--kube-version=1.37.0', `--values=${file}`];
    const { ok, stderr } = await helm('template', 'kv', path, ...flags);
    return ok ? undefined : stderr.replace(/^level=INFO.*/gm, '');
  };
}

/** Finds the variations that Helm refuses, each with the message. */
async function refusalsAmong(
  batch: readonly Variation[],
  render: Render,
): Promise<(readonly [Variation, string])[]> {
  const refusal = batch.length > 0 ? await render(batch) : undefined;
  if (refusal === undefined) return [];
  if (batch.length === 1) return batch.map((only) => [only, refusal]);
  // The schema judges each value by itself, and names all that it refuses.
  const named = batch.flatMap((one) =>
    linesAbout(one, refusal).map((line) => [one, line] as const),
  );
  if (named.length > 0) {
    const rest = batch.filter((one) => !named.some(([refused]) => refused === one));
    return [...new Map(named), ...(await refusalsAmong(rest, render))];
  }
  // The templates may refuse only a combination, so the values that they mention are tried alone.
  const mentioned = batch.filter(({ path }) =>
    [path.join('.'), `${path.slice(0, -1).join('.')}:`, `${path.slice(0, 2).join('.')}:`].some(
      (name) => refusal.includes(` ${name}`),
    ),
  );
  const half = Math.ceil(batch.length / 2);
  const parts =
    mentioned.length > 0
      ? [...mentioned.map((one) => [one]), batch.filter((one) => !mentioned.includes(one))]
      : [batch.slice(0, half), batch.slice(half)];
  const found: (readonly [Variation, string])[] = [];
  for (const part of parts) found.push(...(await refusalsAmong(part, render)));
  return found;
}

/** The lines of a refusal by the schema that concern this value, or a part of it. */
function linesAbout({ path }: Variation, refusal: string): string[] {
  const pointerTo = (steps: Variation['path']): string =>
    steps.map((step) => `/${String(step).replaceAll('/', '~1')}`).join('');
  // A key that is unknown, or that null has removed, is reported at its parent.
  const isAtParent = (line: string): boolean =>
    path.some(
      (step, length) =>
        line.includes(`at '${pointerTo(path.slice(0, length))}': `) &&
        (line.includes('additional properties') ||
          (line.includes('missing') && length === path.length - 1)) &&
        line.includes(`'${step}'`),
    );
  return refusal
    .split('\n')
    .filter(
      (line) =>
        isAtParent(line) || ["'", '/'].some((end) => line.includes(`at '${pointerTo(path)}${end}`)),
    );
}

/** No variation of a batch is inside another. Switches have batches of their own, so that they hide no other value. */
function batchOf({ kind, path, original }: Variation): string {
  const hasParts = original instanceof Object && Object.keys(original).length > 0;
  if (kind === 'further item') return `${kind} ${path.some((step) => typeof step === 'number')}`;
  return `${kind} ${hasParts ? path.length : typeof original === 'boolean'}`;
}

const LAST_RELEASE = await checkOutLastRelease();

for (const chart of ['kubernetes-vault', 'vault-secrets'] as const) {
  test(`the chart ${chart}`, async (t) => {
    const everyValue = sampleOf(chart, TODAY, `deploy/helm/${chart}/values.yaml`);
    const render = (checkout: string): Render => renderer(chart, checkout, everyValue);
    for (const checkout of [TODAY, LAST_RELEASE])
      assert.equal(await render(checkout)([]), undefined, checkout);

    const variations = variationsOf(everyValue, seededRandom(SEED));
    const differences: Difference[] = [];
    for (const batch of Map.groupBy(variations, batchOf).values()) {
      const refusedNow = new Map(await refusalsAmong(batch, render(TODAY)));
      const refusedThen = new Map(
        await refusalsAmong([...refusedNow.keys()], render(LAST_RELEASE)),
      );
      for (const [variation, message] of refusedNow) {
        if (refusedThen.has(variation)) continue;
        const outcome = `0, and now 1: ${message.replace(/\s+/g, ' ').trim().slice(0, 300)}`;
        differences.push({ input: describe(variation), outcome });
      }
    }
    assertOnlyDeliberate(chart, differences);
    t.diagnostic(`${variations.length} inputs, ${differences.length} deliberate differences`);
  });
}
