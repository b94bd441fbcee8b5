/** A failed pod's termination message, written by one version and read by the other, as during an upgrade or a rollback. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { inSentences } from '../../../src/shared/base/explanation.ts';
import { type Diagnosis, diagnose } from '../../../src/shared/wire/diagnosis.ts';
import { oldKubeletProblem } from '../../../src/shared/wire/old-kubelet.ts';
import { explain } from '../../../src/shared/wire/problems/starting-pods.ts';
import * as today from '../../../src/shared/wire/termination.ts';
import { checkOutLastRelease } from '../../support/former/comparison.ts';

const root = await checkOutLastRelease();
const former = await import(join(root, 'src/shared/wire/termination.ts'));
const { explainInitFailure } = await import(
  join(root, 'src/controller/delivery/explain/pod-failures.ts')
);

const pod = { namespace: 'shop', approle: 'shop', usesNamespaceRole: true };
const path = 'secret/shared/mail';

const CASES: readonly [today.FailureReason, Diagnosis, advice: string][] = [
  ['secret-missing', diagnose({ kind: 'missing-secret', path }), 'Create it'],
  [
    'secret-denied',
    {
      ...diagnose({ kind: 'no-grant', path }),
      grant: { namespace: 'shop', read: [path], write: [] },
    },
    `- {namespaces: [shop], read: [${path}]}`,
  ],
  [
    'bad-settings',
    { text: oldKubeletProblem('v1.34.3', 'vault-env') ?? '', cause: 'old-kubelet' },
    'upgrade the node',
  ],
  ['vault-unavailable', { text: 'Vault is sealed: unseal it', cause: 'sealed' }, 'nseal it'],
];

for (const [reason, diagnosis, advice] of CASES) {
  const writtenBy = (version: typeof today) =>
    version.encodeFailure(new version.InitError(reason, diagnosis));

  test(`${reason}: the former controller explains this version's pod as it does its own`, () => {
    const eventFor = (message: string) => {
      const words = explainInitFailure(former.parseFailure(message), pod);
      return `${words.message} ${words.remedy}`;
    };
    assert.equal(eventFor(writtenBy(today)), eventFor(writtenBy(former)));
  });

  test(`${reason}: this controller passes on the advice for the former version's pod`, () => {
    const failure = today.parseFailure(writtenBy(former)) ?? assert.fail();
    const event = inSentences(explain(failure, { pod }));
    assert.ok(event.includes(advice), event);
  });
}
