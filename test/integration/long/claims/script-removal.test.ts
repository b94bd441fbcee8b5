/** The script of `setup --remove`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocksIn } from '../../../support/docs/markdown.ts';
import { quoting } from '../../../support/quoting.ts';
import { Administrator } from '../../../support/setup.ts';
import { adviceIn, commandIn, fromManual, granting, setupRig } from '../../../support/setup-rig.ts';

const {
  vault,
  cluster,
  planOf,
  read,
  write,
  changesNothing,
  refusal,
  administratorWith,
  podOf,
  store,
} = await setupRig();
await store('secret/data/shop/db');

test('the removal waits for the pods’ tokens, and then leaves nothing of ours and all of others', async () => {
  const state = () =>
    Promise.all(
      [
        'sys/auth',
        'sys/policies/acl?list=true',
        'identity/entity/id?list=true',
        'secret/data/shop/db',
      ].map((path) => read(path)),
    );
  const remover = await administratorWith(
    'remover',
    blocksIn(fromManual('The policy for the removal', 'gone'), 'hcl').join(''),
  );
  await write('sys/auth/people', { type: 'userpass' });
  const person = (await write('identity/entity', { name: 'person' })).data['id'];
  const alias = async (mount: string, name: string) =>
    write('identity/entity-alias', {
      name,
      canonical_id: person,
      mount_accessor: (await read(`sys/auth/${mount}`))['accessor'],
    });
  await alias('people', 'person');
  const before = await state();
  const plan = planOf('gone', granting('secret/shared/mail'));
  await new Administrator(vault).setsUp(plan);
  await alias('gone-accounts', 'blog');
  await write('auth/gone-accounts/login', {
    role: 'role-id',
    jwt: cluster.token({ namespace: 'shop' }),
  });
  await podOf('gone', 'shop');

  const twin = { ...plan, cluster: { ...plan.cluster, id: 'another' } };
  assert.match(
    await refusal(() => remover.removes(twin)),
    quoting('src/cli/setup/removal.ts', 'not created', / auth\/gone-accounts /, 'for this cluster'),
  );
  const message = await refusal(() => remover.removes(plan));
  assert.match(
    message,
    quoting('src/cli/setup/in-use.ts', 'pods still have tokens of', / auth\/gone-pods: 1\./),
  );
  await remover.types(adviceIn(message));
  assert.match(
    await changesNothing(() => remover.removes(plan, '--dry-run')),
    quoting('src/cli/setup/removal.ts', 'entities of these logins', /: 2\n/),
  );
  await remover.removes(twin, '--dry-run --cluster-is-gone');
  await remover.removes({ ...plan, cluster: { ...plan.cluster, id: '' } });
  const sorted = (parts: Record<string, unknown>[]) =>
    parts.map(({ keys, ...rest }) => ({
      ...rest,
      keys: (keys as string[] | undefined)?.toSorted(),
    }));
  assert.deepEqual(sorted(await state()), sorted(before));
  assert.equal(await remover.removes(plan, '--dry-run'), '');
});

test('the command that a dry run of the removal advises removes nothing', async () => {
  const administrator = new Administrator(vault);
  const description = 'kubernetes-vault setup: cluster another, ';
  await write('sys/auth/dry-pods', { type: 'approle', description });
  const command = commandIn(await refusal(() => administrator.removes(planOf('dry'), '--dry-run')));
  assert.equal(await administrator.types(command), 'Would disable auth/dry-pods\n');
});
