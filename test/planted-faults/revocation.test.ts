/** Rules about which token is revoked, or kept. */
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

noticedBy('unit/pod/unused-token', {}, [
  {
    title: 'revokes a token that the app has',
    file: 'src/pod/unused-token.ts',
    from: 'appHasToken(settings)',
    to: 'false',
  },
  {
    title: 'revokes the token that a sidecar takes over',
    file: 'src/pod/unused-token.ts',
    from: 'hasSidecar(settings)',
    to: 'false',
  },
  {
    title: 'revokes a token that a template has printed',
    file: 'src/pod/unused-token.ts',
    from: '!secrets?.isOnlyKv',
    to: 'false',
  },
]);

noticedBy('unit/pod/revocation', {}, [
  {
    title: "revokes a running app's token when a write fails",
    file: 'src/pod/init-container.ts',
    from: 'login.isResumed ? undefined : token',
    to: 'token',
  },
  {
    title: 'takes a saved token for a new one',
    file: 'src/pod/sidecar/resume.ts',
    from: '{ ...login, isResumed: true }',
    to: 'login',
  },
  {
    title: 'takes the token that it has kept after a trial for a new one',
    file: 'src/pod/sidecar/resume.ts',
    from: 'loggedInAt, isResumed: true }',
    to: 'loggedInAt }',
  },
  {
    title: 'ignores REVOKE_ON_EXIT=false before the files are written',
    file: 'src/pod/init-container.ts',
    from: 'if (result.shouldRevoke)',
    to: 'if (true)',
  },
  {
    title: 'leaves a saved token valid when the pod ends early',
    file: 'src/pod/init-container.ts',
    from: 'if (result.shouldRevoke)',
    to: 'if (false)',
  },
  {
    title: 'leaves a token valid that no app has used',
    file: 'src/pod/init-container.ts',
    from: 'else await tokens.revokeUnused(vault);',
    to: '',
  },
  {
    title: 'resumes a token that it has revoked',
    file: 'src/pod/sidecar/tokens.ts',
    from: 'saved && isUntouched',
    to: 'saved',
  },
  {
    title: 'revokes the token in TOKEN_FILE when it gets a new one',
    file: 'src/pod/sidecar/sidecar.ts',
    from: 'settings.tokenFile === undefined ?',
    to: 'true ?',
  },
  {
    title: 'gives up a token because Vault did not tell its rights',
    file: 'src/pod/sidecar/denials.ts',
    from: 'capabilities.retryable ? undefined : []',
    to: '[]',
  },
  {
    title: 'resumes a token that Vault refuses',
    file: 'src/pod/sidecar/resume.ts',
    from: 'failure?.retryable === false',
    to: 'false',
  },
  {
    title: 'tries a new token at each restart',
    file: 'src/pod/sidecar/denials.ts',
    from: 'if (usage !== undefined) file.remove();',
    to: '',
  },
]);

noticedBy('unit/pod/secrets/jobs', {}, [
  {
    title: 'lets an ordinary init container resume a token',
    file: 'src/pod/sidecar/resume.ts',
    from: '!settings.keepRenewing || ',
    to: '',
  },
  {
    title: 'tells the controllers that an app does not need its token',
    file: 'src/pod/init-container.ts',
    from: 'appHasToken(settings) ?',
    to: 'false ?',
  },
  {
    title: 'tells the controllers that an app has no leases',
    file: 'src/pod/init-container.ts',
    from: "hasLeases ? 'leases' : 'none'",
    to: "'none'",
  },
]);

noticedBy('unit/pod/secrets/refresh/leases', {}, [
  {
    title: "uses up the pod's token",
    file: 'src/pod/secrets/refresh/leases.ts',
    from: ' || login.uses > 0',
    to: '',
  },
  {
    title: "uses up the app's token",
    file: 'src/pod/secrets/refresh/leases.ts',
    from: " || auth['num_uses']",
    to: '',
  },
]);

noticedBy('unit/controller/tokens/ownership', {}, [
  {
    title: 'revokes whichever token a pod names',
    file: 'src/controller/tokens/keep-alive.ts',
    from: '} else if (isOwn) {',
    to: '} else {',
  },
  {
    title: 'renews whichever token a pod names',
    file: 'src/controller/tokens/keep-alive.ts',
    from: 'if (!found.isOwn) return',
    to: 'if (!found.isOwn) return await vault.renew(claim),',
  },
  {
    title: 'revokes the token of a pod that has lost a label',
    file: 'src/controller/tokens/keep-alive.ts',
    from: 'if (isUnwatched)',
    to: 'if (false)',
  },
  {
    title: 'confirms the token of another pod',
    file: 'src/controller/tokens/accessors.ts',
    from: "meta['kv_uid'] === uid &&",
    to: '',
  },
  {
    title: 'confirms the token of another role',
    file: 'src/controller/tokens/accessors.ts',
    from: '?.toLowerCase() === role',
    to: '',
  },
  {
    title: 'confirms a token that no login has made',
    file: 'src/controller/tokens/accessors.ts',
    from: "data.optionalText('path') ===",
    to: '',
  },
  {
    title: 'takes a new pod of the same name for the old one',
    file: 'src/controller/pods/token-claim.ts',
    from: 'pod?.uid === uid',
    to: 'pod !== undefined',
  },
]);

noticedBy('unit/controller/delivery/cleanup', {}, [
  {
    title: 'destroys a secret_id that a later start may use',
    file: 'src/controller/delivery/secret-ids.ts',
    from: 'isTokenKnown &&',
    to: '',
  },
  {
    title: 'destroys the secret_id of a container that still runs',
    file: 'src/controller/delivery/secret-ids.ts',
    from: 'restartCount > start',
    to: 'restartCount >= start',
  },
  {
    title: 'takes a push that was not needed for the one in use',
    file: 'src/controller/delivery/delivery.ts',
    from: " && this.#answer !== 'done'",
    to: '',
  },
]);

noticedBy('unit/cli/doctor/vault/vault', {}, [
  {
    title: "revokes the controllers' own token",
    file: 'src/cli/doctor/vault/vault.ts',
    from: 'return ownToken.token;',
    to: 'return atEnd.adopt(ownToken.token, (it) => revokeSelf(client, it).catch(vaultFailure));',
  },
]);

noticedBy('simulation/leases', { SEEDS: '12' }, [
  {
    title: 'forgets the token of a run that is killed',
    file: 'src/pod/sidecar/tokens.ts',
    from: 'this.#othersFile.write(() => ({ tokens }))',
    to: '{}',
  },
]);

noticedBy('unit/pod/dead-secrets', {}, [
  {
    title: 'gives up a token that Vault has not revoked',
    file: 'src/pod/sidecar/tokens.ts',
    from: 'saved && isUntouched',
    to: 'false',
  },
]);
