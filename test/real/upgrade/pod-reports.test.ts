/** What a pod of one version reports, as a controller of the other reads it during an upgrade or a rollback. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Diagnosis, diagnose } from '../../../src/shared/wire/diagnosis.ts';
import { oldKubeletProblem } from '../../../src/shared/wire/old-kubelet.ts';
import type { FailureReason } from '../../../src/shared/wire/termination.ts';
import { checkOutLastRelease, TODAY } from '../../support/former/comparison.ts';

type Version = typeof import('../../../src/shared/base/explanation.ts') &
  typeof import('../../../src/shared/wire/problems/starting-pods.ts') &
  typeof import('../../../src/shared/wire/push-answer.ts') &
  typeof import('../../../src/shared/wire/secret-problem.ts') &
  typeof import('../../../src/shared/wire/termination.ts');

const MODULES = [
  'base/explanation.ts',
  'wire/problems/starting-pods.ts',
  'wire/push-answer.ts',
  'wire/secret-problem.ts',
  'wire/termination.ts',
];

async function versionIn(checkout: string): Promise<Version> {
  const modules = MODULES.map((file) => import(join(checkout, 'src/shared', file)));
  return Object.assign({}, ...(await Promise.all(modules)));
}

const today = await versionIn(TODAY);
const former = await versionIn(await checkOutLastRelease());

const pod = { namespace: 'shop', approle: 'shop', usesNamespaceRole: true };
const path = 'secret/shared/mail';

const CASES: readonly [FailureReason, Diagnosis, advice: string][] = [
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

for (const [name, controller, other] of [
  ['a controller of the last release', former, today],
  ['a controller of this version', today, former],
] as const) {
  for (const [reason, diagnosis, advice] of CASES) {
    test(`${reason}: ${name} explains the other's termination message as it does its own`, () => {
      const eventFor = (version: Version) => {
        const message = version.encodeFailure(new version.InitError(reason, diagnosis));
        const failure = controller.parseFailure(message) ?? assert.fail(message);
        // A controller of the last release doesn't recognize today's advice at the end of the text, which no Event shows.
        const hasAdvice = controller === former && failure.grant !== undefined;
        const read = hasAdvice ? { ...failure, text: '' } : failure;
        return { read, text: controller.inSentences(controller.explain(failure, { pod })) };
      };
      const event = eventFor(other);
      assert.deepEqual(event, eventFor(controller));
      assert.ok(event.text.includes(advice), event.text);
    });

    test(`${reason}: ${name} reads the other's answer to a push as it does its own`, () => {
      const replyOf = (version: Version) => {
        const answer = { result: 'write-failed', tokenUsed: true } as const;
        const body = version.encodeAnswer({ ...answer, ...version.withReason(diagnosis) });
        return controller.parseReply(version.STATUS_OF[answer.result], body);
      };
      assert.deepEqual(replyOf(other), replyOf(controller));
      assert.partialDeepStrictEqual(replyOf(other), { diagnosis: { text: diagnosis.text } });
    });
  }
}

const problemWith = (reason: string) => ({ reason, names: ['a'], time: 1 });

test("a controller of the last release knows each of a running pod's reasons", () => {
  for (const problem of today.PROBLEM_REASONS.map(problemWith))
    assert.deepEqual(former.parseProblems([problem]), [problem]);
});

test("a controller of this version knows each reason of the last release's running pods", () => {
  const encode: (problems: object[]) => object[] = Reflect.get(former, 'encodeProblems');
  for (const problem of former.PROBLEM_REASONS.map(problemWith))
    assert.deepEqual(today.parseProblems(encode([problem])), [problem]);
});
