/** Helm's notes and `check` point out the same entries of a shared writer, and accept them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { helmSucceeds } from '../../support/chart/helm.ts';
import { WRITER_CHART } from '../../support/chart/writer-chart.ts';
import { renderingFrom, reportOn } from '../../support/check-report.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('writer-notes');
const namespaces = ['shop'];
/** No entry needs a grant, whose warning would fail `--strict`. */
const FULL = 'secret/apps/writers/db';
const CORRECT = {
  full: { namespaces, from: FULL, constants: { path: './db' } },
  text: { namespaces, keys: { a: `./run "./db" {{ (secret "${FULL}").Data.data.a }}` } },
  removed: null,
};
const DOUBTFUL = {
  binary: { namespaces, binaryKeys: { a: './db#a' } },
  both: { from: './db' },
  list: { namespaces, from: [FULL, './db', './mail'] },
  'shop.db': { name: 'db', from: FULL },
  template: { namespaces, keys: { a: 'a\n{{ with secret "./db" }}{{ .Data.data.a }}{{ end }}' } },
};

/** Helm's notes, and the report of `check --strict`, which must pass. */
async function printedFor(values: object): Promise<[notes: string, report: string]> {
  const file = folder.write('values.yaml', stringify({ image: 'init', guard: false, ...values }));
  const flags = ['--namespace=writers', `--values=${file}`, '--dry-run=client', '--output=json'];
  const { info, manifest } = JSON.parse(await helmSucceeds('install', 'a', WRITER_CHART, ...flags));
  const rendering = renderingFrom({ file: 'writer.yaml', text: manifest });
  const { text, isServed } = reportOn(rendering, { namespace: 'writers', strict: true });
  assert.ok(isServed, text);
  return [info.notes, text];
}

test("a shared writer's entries without namespaces, or with a ./ path, are named", async () => {
  for (const printed of await printedFor({ shared: true, secrets: { ...CORRECT, ...DOUBTFUL } })) {
    assert.match(printed, /own namespace, writers\.\s.* set namespaces .*: both, shop\.db$/m);
    assert.match(printed, /full path: binary, both, list, template$/m);
  }
});

test("correct entries, and those of a namespace's own writer, are not named", async () => {
  for (const values of [{ shared: true, secrets: CORRECT }, { secrets: DOUBTFUL }])
    for (const printed of await printedFor(values)) assert.doesNotMatch(printed, /these entries/i);
});
