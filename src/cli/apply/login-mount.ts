/** Finds the workloads that would have to log in at another auth mount after an upgrade. */
import { type Fields, text } from '../../shared/base/json.ts';
import { trimSlashes } from '../../shared/base/slashes.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { findByName, variable } from '../../shared/kube/init-facts.ts';
import { kubectlName, ownerOf } from '../../shared/kube/owner.ts';
import { decodePod } from '../../shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { Pod } from '../../shared/wire/kubernetes.ts';
import { listed, type Objection } from '../common/configure/refusal.ts';
import { valueAt } from '../common/configure/values-files.ts';

const KEY = 'injection.login.mount';
/** With these, a pod chooses its own mount. */
const OWN_MOUNT = ['vault.hashicorp.com/auth-path', 'vault.hashicorp.com/auth-config-path'];

export async function abandonedLogins(
  client: KubeClient,
  before: Fields,
  after: Fields,
): Promise<Objection[]> {
  const [old, next] = [before, after].map((values) => mountName(text(valueAt(values, KEY)) ?? ''));
  if (!old || old === next) return [];
  const pods = collectionAt(client, '/api/v1/pods', (pod: Pod) => workloadAt(old, pod));
  const found = await listAll(pods).catch(asKubeError);
  const workloads = isKubeError(found) ? [] : [...new Set(found)].toSorted();
  if (!isKubeError(found) && workloads.length === 0) return [];
  const change = next ? `change ${KEY} from ${old} to ${next}` : `remove ${KEY}`;
  const lines = [
    `This run would ${change}. The pods of these workloads log in at auth/${old}, and their replacements would not:`,
    ...(isKubeError(found) ? [`  unknown (${found.message})`] : []),
    ...listed(workloads),
    next
      ? `Keep that mount in values.own.yaml, or first create their roles at auth/${next}.`
      : 'Keep that mount in values.own.yaml, or first give these workloads another way to log in.',
  ];
  return [{ risk: 'settings', lines }];
}

function mountName(written: string): string {
  return trimSlashes(written).replace(/^auth\//, '');
}

/** A pod that has ended counts too, because it may be the only trace of a CronJob. */
function workloadAt(mount: string, pod: Pod): string | undefined {
  const { annotations = {} } = pod.metadata ?? {};
  const container = findByName(annotations[ANNOTATION.initContainer], pod.spec?.initContainers);
  const facts = decodePod(pod);
  if (!container || !facts || OWN_MOUNT.some((name) => name in annotations)) return undefined;
  if (!variable(container, 'VAULT_ROLE')) return undefined;
  if (mountName(variable(container, 'VAULT_LOGIN_MOUNT') || 'kubernetes') !== mount)
    return undefined;
  return `${facts.namespace}: ${kubectlName(ownerOf(facts, pod.metadata))}`;
}
