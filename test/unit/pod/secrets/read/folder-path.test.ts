import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainReadError } from '../../../../../src/pod/secrets/read/read-errors.ts';
import { requestFor } from '../../../../../src/pod/secrets/read/request.ts';
import { FinalVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';

test("a denied folder is reported as a folder, and requires a grant unless it is the pod's own", () => {
  const serviceAccountLogin = {
    gets: 'role-id',
    mount: '',
    role: '',
    jwtFile: '',
    folder: 'secret/apps/shop/',
  } as const;
  const kindsFor = (path: string) =>
    explainReadError(
      new FinalVaultError('denied', 'read', ''),
      { ...requestFor(path), hadTrailingSlash: true },
      undefined,
      { role: 'shop', serviceAccountLogin },
    ).diagnosis.mistakes?.map(({ kind }) => kind);
  assert.deepEqual(kindsFor('secret/apps/shop'), ['folder-path']);
  assert.deepEqual(kindsFor('secret/shared'), ['folder-path', 'no-grant']);
});
