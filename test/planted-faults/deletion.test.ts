/** Rules about which pod is deleted, or kept. */
import { join } from 'node:path';
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

const HEALING = '../../act/delete-pod';
const OBSOLETE = '../../observe/obsolete-pods';
const CORRECTION = '../correction';
const IMAGES = '../../../pods/init-images';

const fault = (title: string, file: string, from: string, to: string) => ({
  title,
  file: join('src/controller/workloads/decide/disruption', `${file}.ts`),
  from,
  to,
});

noticedBy('simulation/healing', {}, [
  fault('trusts the first answer of the policy', HEALING, '+ POLICY_LOADING_MS <=', '<='),
  fault('never gives up', 'rules', 'history?.isMissedAgain &&', 'false &&'),
  fault('forgets a StatefulSet without pods', HEALING, 'return !!last &&', 'return false &&'),
  fault('forgets a deletion without an answer', HEALING, '!asKubeError(error).retryable', 'true'),
  fault('deletes without Vault', 'rules', '!limits.hasVault &&', 'false &&'),
  fault('deletes under a full quota', '../../act/limits', "missed?.started === 'app'", 'false'),
  fault(
    'spends a budget twice',
    '../../act/budget-account',
    'this.#spent.has(budget.state)',
    'false',
  ),
  fault(
    'acts on an old decision',
    HEALING,
    '[candidate.pod],\n      pods: this.#all(),',
    '[candidate.pod],\n      pods: (limits.pods ??= this.#all()),',
  ),
  fault('takes the last replica', 'availability', 'return isEstablished &&', 'return false &&'),
  fault('ignores a missing replacement', 'other-pods', 'last.wasReady ||', ''),
  fault('waits for a lost node', 'other-pods', 'last.wasReady ||', 'true ||'),
  fault('ignores an earlier leader', 'other-pods', 'isEnding(one, now)', 'false'),
  fault('trusts a moment of readiness', 'availability', 'STEADY_MS = 10_000', 'STEADY_MS = 0'),
  fault(
    'ignores the order of a StatefulSet',
    'other-pods',
    'down = kindOf(pod.owner).needsQuorum',
    'down = false',
  ),
  fault('ignores missing replicas', 'other-pods', 'lacksPods(disruption.facts)', 'false'),
  fault('ignores minReadySeconds', 'other-pods', 'facts?.minReadyMs', '0'),
  fault('makes a Job fail', 'rules', 'facts?.isLastAttempt', 'false'),
  fault('interrupts a Job', 'rules', 'kindOf(owner).runsToCompletion', 'false'),
  fault('deletes a pod annotated by hand', '../../../pods/replica', 'creators.length > 0', 'false'),
]);

noticedBy('simulation/broken-upgrade', {}, [
  fault('stops a pod that cannot pull', 'rules', "typeof subject === 'string' &&", 'false &&'),
  fault('heeds an old stuck pod', IMAGES, 'pod.createdAt >= workedAt &&', ''),
  fault('forgets a stuck pod at once', IMAGES, 'REMEMBER_MS = 600_000', 'REMEMBER_MS = 0'),
  fault("trusts a webhook's image", IMAGES, '!image.includes(nameAndTag)', 'true'),
  fault(
    'replaces a replacement',
    OBSOLETE,
    'createdAt <= answer.since + POLICY_LOADING_MS',
    'true',
  ),
  fault('replaces pods after any upgrade', OBSOLETE, 'imageFault && image', 'image'),
]);

noticedBy('simulation/revoked-leases', {}, [
  fault('stops the last pod', 'availability', 'return mayWork &&', 'return false &&'),
  fault('overlooks a pod without secrets', 'rules', 'others.newPodLacksSecrets', '() => false'),
  fault('overrides a budget', 'rules', "'planned-rotation': LIKE", 'revocation: LIKE'),
  fault(
    'trusts a standby',
    '../../observe/version-poller',
    'await upToDateClient(vault, clock, signal)',
    'await Promise.resolve(vault)',
  ),
]);

noticedBy('simulation/stopping-pods', {}, [
  fault('stops a pod that cannot log in', 'rules', 'limits.isLoginRefused &&', 'false &&'),
  fault(
    'trusts an old list of leases',
    '../../act/roll-out',
    'facts?.maxUnavailable === 0',
    'true',
  ),
  fault(
    'deletes a pod that failed much later',
    CORRECTION,
    '!isFromRecentRollout(own, revisions)',
    'false',
  ),
  fault('applies a release with a correction', CORRECTION, 'own.release === facts.release', 'true'),
  fault('deletes a pod again for the same version', CORRECTION, 'pod.createdAt <=', '0 <='),
]);

noticedBy('simulation/shared-budget', {}, [
  fault("ignores another workload's share", 'rules', 'heldByOthers > 0 ||', 'false ||'),
  fault('ignores a stuck rollout', 'rules', 'hasStuckRollout &&', 'false &&'),
]);

noticedBy('simulation/turns', {}, [
  fault('paces only what has started', '../pacing', 'if (isStarting)', 'if (false)'),
  fault(
    'waits for a slow turn',
    '../../reconcile',
    'TICK_MS, this.#takeTurn',
    '1e9, this.#takeTurn',
  ),
  fault('waits for a slow start', '../../reconcile', 'TICK_MS, Promise.all', '1e9, Promise.all'),
  fault('waits for a slow fetch', '../../observe/fetcher', 'clock, MAX_BATCH_MS,', 'clock, 1e9,'),
  fault('waits for a slow record', '../../act/recorder', 'USUAL_MS = 1_000', 'USUAL_MS = 1e9'),
]);
