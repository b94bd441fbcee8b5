import { namesInVault } from '../src/cli/common/access/plan.ts';
import { roleIdLogin } from '../src/cli/common/access/roles.ts';
import { pemsOf } from '../src/shared/kube/signing-keys.ts';
import { command, type Kubectl, output } from './kubectl.ts';
import type { Step } from './steps.ts';
import type { Vault } from './vault.ts';

/** Begins the names of the mounts and policies. */
export const CLUSTER = 'quick-start';
export const IN_VAULT = namesInVault(CLUSTER);

const KEYS = command('get --raw /openid/v1/jwks');
const KEYS_AS_PEM =
  "JSON.stringify({jwt_validation_pubkeys: JSON.parse(fs.readFileSync(0)).keys.map(key => crypto.createPublicKey({key, format: 'jwk'}).export({type: 'spki', format: 'pem'}))})";
const NO_LOCKOUT = '{"user_lockout_config": {"lockout_disable": true}}';

/**
 * What the script of `kubernetes-vault setup` does, as steps that need no shell. The policies are files that
 * `make generate` writes from those of `setup`.
 */
export function* namespaceRoles(vault: Vault, folder: string): Iterable<Step> {
  const { accounts, pods, ownRoleId, ownFolder, controllers } = IN_VAULT;
  yield {
    title: 'Enable an AppRole auth method for the roles of namespaces',
    why: 'the controllers create a role there, and push the first key: a secret_id',
    ...vault.enable('auth', pods, `-path=${pods} approle`),
  };
  const tune = `sys/auth/${pods}/tune`;
  yield {
    title: 'Turn off its lockout',
    why: 'five failed logins of one pod would lock its whole namespace',
    isDone: vault.answers(`read -format=json ${tune}`, (it) => /lockout_disable": ?true/.test(it)),
    run: [
      vault.command(`write ${tune} -`, { fedBy: `echo '${NO_LOCKOUT}'`, input: () => NO_LOCKOUT }),
    ],
  };
  yield {
    title: 'Enable a JWT auth method for service account tokens',
    why: 'with its token, a pod fetches the second key: the role_id',
    ...vault.enable('auth', accounts, `-path=${accounts} jwt`),
  };
  yield clusterKeys(vault, `auth/${accounts}/config`);
  yield {
    title: 'Create the login role role-id',
    why: 'every pod logs in there, and is known by its namespace',
    ...vault.write(`auth/${accounts}/role/role-id`, roleIdLogin(CLUSTER)),
  };
  yield vault.policy(folder, ownRoleId, 'that login reads the role_id, and no secret', accounts);
  yield vault.policy(folder, ownFolder, 'a role reads secret/apps/NAMESPACE/, and no more', pods);
  yield vault.policy(folder, controllers, 'the controllers create roles, but learn no role_id');
  yield {
    title: 'Write a secret into the folder of the namespace sample-app',
    why: 'the app with one annotation asks for it',
    isDone: vault.answers('kv get -format=json -mount=secret apps/sample-app/web'),
    run: [vault.command('kv put -mount=secret apps/sample-app/web greeting=hello')],
  };
}

function clusterKeys(vault: Vault, config: string): Step {
  const fedBy = `${KEYS.byHand[0]} | node -p "${KEYS_AS_PEM}"`;
  const input = (keys: string) =>
    JSON.stringify({ jwt_validation_pubkeys: pemsOf(JSON.parse(keys)) });
  return {
    title: "Give Vault the cluster's public keys",
    why: 'it verifies service account tokens with them, and never calls the API server',
    whySkip: needsKeys,
    async isDone(kubectl) {
      const { data } = JSON.parse(
        await output(kubectl, vault.command(`read -format=json ${config}`)),
      );
      const inVault = String(data.jwt_validation_pubkeys);
      return pemsOf(JSON.parse(await output(kubectl, KEYS))).every((key) => inVault.includes(key));
    },
    run: [{ ...KEYS, byHand: [] }, vault.command(`write ${config} -`, { fedBy, input })],
  };
}

/** An API server publishes its keys only if its issuer is an https URL. */
export async function needsKeys(kubectl: Kubectl): Promise<string | undefined> {
  const { stderr } = await kubectl(KEYS.args);
  if (!stderr.includes('(NotFound)')) return undefined;
  return 'the API server does not publish the keys of its service account tokens';
}
