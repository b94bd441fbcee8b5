import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { checkSecrets } from '../../../src/secrets/check.ts';
import { kubeletEnvFile } from '../../../src/secrets/kubelet-env.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('annotations');
after(() => folder.remove());

test('a line of vault-env that would give no variable is refused, without its text', () => {
  mkdirSync(folder.file('pod.boostport.com'));
  for (const [lines, problem] of [
    ['A = a/b#c\n"B" = a/b#hunter2', /^the annotation vault-env line 2: write NAME = PATH#FIELD/],
    ['A = a/b#c\n\u00a0B = a/b#hunter2', /line 2: write NAME/],
    ['A: hunter2', /line 1: write NAME/],
    ['A = hunter2', /line 1: /],
    ['A = a/b', /names no field for A/],
    ['A = a/b#c\nA = a/b#d', /line 2: .* another line writes A/],
    ['A = a/b#c B = a/b#d', /write \| instead of >/],
    ['A = a/$(NAMESPACE)#c', /\$\(NAMESPACE\), which is unknown: use .*POD_NAMESPACE/],
    ['A = {{ nothing }}', /^the template for A: /],
  ] as const) {
    writeFileSync(folder.file('pod.boostport.com/vault-env'), lines);
    const { text } = checkSecrets({ ANNOTATIONS_PATH: folder.path });
    assert.match(text, problem);
    assert.doesNotMatch(text, /hunter2/);
  }
});

test('values that the kubelet would misread are refused', () => {
  for (const [content, problem] of [
    ["x'\nPATH='/tmp", /a single quote/],
    ['a\r\nb', /Windows line endings/],
    ['a\0', /binary data/],
    [Buffer.from([0xff]), /binary data/],
    ['é'.repeat(32 * 1024), /more than 63 KiB/],
  ] as const) {
    assert.throws(() => kubeletEnvFile([{ path: 'A', mode: undefined, content }]), problem);
  }
});
