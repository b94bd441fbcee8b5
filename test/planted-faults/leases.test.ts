/** Rules about dead secrets, and about how many leases a pod holds. */
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

noticedBy('simulation/leases', { SEEDS: '12' }, [
  {
    title: 'lets an app restart with a dead secret',
    file: 'src/pod/credential/app-gate.ts',
    from: 'isOpen ? TARGETS[this.#link] : BROKEN',
    to: 'TARGETS[this.#link]',
  },
  {
    title: 'never lets the app start again',
    file: 'src/pod/credential/app-gate.ts',
    from: 'isOpen === this.#isOpen',
    to: 'this.#isOpen === false',
  },
  {
    title: 'forgets the token of a run that is killed',
    file: 'src/pod/sidecar/tokens.ts',
    from: 'this.#othersFile.write(() => ({ tokens }))',
    to: '{}',
  },
]);

noticedBy('unit/pod/dead-secrets', {}, [
  {
    title: 'keeps a saved secret that is dead',
    file: 'src/pod/secrets/secret-files.ts',
    from: 'isNewPod || run.hasWritten',
    to: 'true',
  },
  {
    title: "doesn't ask whether a saved lease was revoked",
    file: 'src/pod/secrets/restored-outputs.ts',
    from: 'isRevocable(answer)) return await',
    to: 'false) return await',
  },
  {
    title: "doesn't ask whether a saved password was rotated",
    file: 'src/pod/secrets/restored-outputs.ts',
    from: "answer.lifetime.kind !== 'rotated'",
    to: 'true',
  },
  {
    title: 'gives up a token that Vault has not revoked',
    file: 'src/pod/sidecar/tokens.ts',
    from: 'saved && isUntouched',
    to: 'false',
  },
]);

noticedBy('unit/pod/lease-owner', {}, [
  {
    title: 'takes new leases before the old ones are revoked',
    file: 'src/pod/init-container.ts',
    from: '!areOldLeasesGone',
    to: 'false',
  },
  {
    title: 'saves a lease only with the files',
    file: 'src/pod/secrets/read/reader.ts',
    from: 'this.onLoad?.(answer);',
    to: '',
  },
]);
