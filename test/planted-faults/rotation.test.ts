/** Rules about when leases and real Secrets start a rollout. */
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

const UNVERSIONED = 'src/controller/rollouts/decide/unversioned.ts';

noticedBy('unit/controller/rollouts/leases', {}, [
  {
    title: 'waits for the end of a lease',
    file: UNVERSIONED,
    from: 'rotationTime(initFinishedAt, leaseLifetimeMs)',
    to: 'initFinishedAt + leaseLifetimeMs',
  },
  {
    title: 'leaves a pod whose token is gone',
    file: UNVERSIONED,
    from: ' || isRevoked(pod, known)',
    to: '',
  },
  {
    title: 'counts on a token that nothing renews',
    file: 'src/controller/rollouts/rollout-pod.ts',
    from: "keepsTokensAlive && typeof facts.claim === 'object'",
    to: 'true',
  },
]);

noticedBy('unit/controller/rollouts/real-secrets', {}, [
  {
    title: 'holds a real Secret back with a version',
    file: 'src/controller/rollouts/decide/evaluate.ts',
    from: '!isDown && canWait &&',
    to: '!isDown &&',
  },
  {
    title: 'believes any writer',
    file: 'src/controller/rollouts/real-secrets.ts',
    from: 'status?.allowed === true',
    to: 'true',
  },
  {
    title: 'replaces pods that have waited for their Secret',
    file: UNVERSIONED,
    from: 'pod.runningSince + CHANGE_TAKES_MS',
    to: 'pod.createdAt',
  },
]);

noticedBy('unit/writer/changes', {}, [
  {
    title: 'takes the repair of a Secret for a change',
    file: 'src/writer/kept-secret.ts',
    from: 'this.#remembered ?? live',
    to: 'live',
  },
  {
    title: "goes by the node's clock",
    file: 'src/writer/kept-secret.ts',
    from: ' + this.#skewMs',
    to: '',
  },
]);

noticedBy('unit/pod/secrets/extended-leases', {}, [
  {
    title: 'leaves a lease at its default TTL',
    file: 'src/pod/secrets/secret-files.ts',
    from: 'if (settings.reportVersions) await',
    to: 'if (false) await',
  },
]);
