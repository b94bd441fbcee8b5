import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventReporter } from '../../../../src/controller/freshness/event-reporter.ts';
import { problemsWithSidecar } from '../../../../src/controller/freshness/problems.ts';
import { MAX_MESSAGE_LENGTH } from '../../../../src/shared/base/explanation.ts';
import { ASK_NAMESPACE_ADMIN, WHOM_TO_ASK } from '../../../../src/shared/base/whom-to-ask.ts';
import type { EntryDetails } from '../../../../src/shared/wire/entry-problem.ts';
import { writtenBy } from '../../../../tools/messages/section.ts';

/** @param checks what a writer in this namespace reports in each of the leader's checks */
function eventsOf(
  namespace: string,
  checks: readonly EntryDetails[],
  names = ['Secret shop/db'],
): string[] {
  const state = { target: undefined, isReady: true, restartCount: 0, appStartedAt: 0 };
  const pod = {
    kind: 'sidecar',
    uid: 'u',
    namespace,
    name: 'w'.repeat(63),
    role: '',
    ...state,
  } as const;
  return writtenBy('', (outputs) => {
    const reporter = eventReporter(outputs);
    for (const entry of checks) {
      const problems = [
        { reason: 'secret-not-written', names, secrets: ['shop/db'], time: 0, entry },
      ] as const;
      reporter.update(pod, problemsWithSidecar(pod, { problems, at: 0 }), 0);
      reporter.reportDue(0);
    }
  }).map(({ message }) => message);
}

test("whom to ask depends on whether the writer is in the Secret's namespace", () => {
  assert.ok(eventsOf('shop', [{}]).join().includes(ASK_NAMESPACE_ADMIN));
  const ofShared = eventsOf('vault-secrets', [{}]).join();
  assert.ok(ofShared.includes(WHOM_TO_ASK));
  assert.match(ofShared, /kubectl logs -n vault-secrets w+$/);
});

test('a full quota is referred to the platform team', () => {
  const [event] = eventsOf('shop', [{ cause: 'quota' }]);
  assert.ok(event?.includes(WHOM_TO_ASK));
});

test('another cause with the same reason gets an Event at once', () => {
  const causes = ['required-key', 'required-key', 'not-json'] as const;
  assert.equal(
    eventsOf(
      'shop',
      causes.map((cause) => ({ cause })),
    ).length,
    2,
  );
});

test('the command fits into the Event with the longest names', () => {
  const names = Array.from({ length: 200 }, (_, n) => `Secret shop/${n}`);
  const [event = ''] = eventsOf(
    'n'.repeat(63),
    [{ key: 'k'.repeat(100), cause: 'no-access' }],
    names,
  );
  assert.match(event, /w{63}$/);
  assert.ok(event.length <= MAX_MESSAGE_LENGTH);
});
