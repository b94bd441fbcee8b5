/** Whether the controllers can write the record of revisions, and nothing more, and whether they can read other ConfigMaps or Secrets. */

import {
  dryRunRecord,
  isRecordGuarded,
  RECORDS_RBAC_RULE,
} from '../../../controller/workloads/act/records-api.ts';
import {
  explainRefusedRecord,
  GUARD_GUIDE,
} from '../../../controller/workloads/report/refusals.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { RECORD_CONFIG_MAP } from '../../../shared/wire/revision-record.ts';
import { about, type Finding } from '../finding.ts';
import { examineRight } from './kubernetes.ts';

type Scope = Pick<ControllerSettings['kubernetes'], 'watch' | 'serviceNamespace'>;

const CHECK = 'rollouts.record';
const it = about(CHECK);
const reads = about(CHECK, 'reads');
const RECORD = { group: '', resource: 'configmaps', name: RECORD_CONFIG_MAP };
const NOT_PINNED = 'a replaced pod would read the latest versions, even a wrong one';
const ADD_RULE = `grant the controllers the RBAC rule ${RECORDS_RBAC_RULE}. With rbac.create: false, add it to your own role after the chart's upgrade has installed its guard. With kustomize, use this version of the component rollouts, and apply its guard first: ${GUARD_GUIDE}`;
/** The response to a patch or an update shows the object too. */
const READING_VERBS = ['get', 'list', 'watch', 'patch', 'update'];

/** @param sampleNamespace where a workload runs, whose quota and policies the dry runs then meet */
export async function examineRecord(
  client: KubeClient,
  scope: Scope,
  sampleNamespace: string | undefined,
): Promise<Finding[]> {
  const namespace = sampleNamespace ?? anyNamespace(scope);
  return await Promise.all([
    examineWriting(client, scope, namespace),
    examineReading(client, [...new Set([namespace, scope.serviceNamespace])]),
  ]);
}

/** With rollouts off, the only finding is a right to write the record that has no guard. */
export async function examineLeftoverRecordRight(
  client: KubeClient,
  scope: Scope,
): Promise<Finding[]> {
  const namespace = anyNamespace(scope);
  if ((await examineRight(client, { ...RECORD, verb: 'patch', namespace })).result !== 'ok')
    return [];
  if ((await isRecordGuarded(client, namespace).catch(asKubeError)) !== false) return [];
  const reason = `rollouts are off, but the controllers could change anything in the ${nameIn(namespace)}`;
  return [
    it.warning(reason, `remove the rule ${RECORDS_RBAC_RULE} from their roles: ${GUARD_GUIDE}`),
  ];
}

async function examineWriting(
  client: KubeClient,
  { watch }: Scope,
  namespace: string,
): Promise<Finding> {
  const name = nameIn(namespace);
  try {
    if (!(await isRecordGuarded(client, namespace))) {
      const remedy = `install this version's guard for their service account, or remove their permission to write ConfigMaps: ${GUARD_GUIDE}`;
      return it.failed(
        `the controllers could change anything in the ${name}, such as its labels`,
        remedy,
      );
    }
    await dryRunRecord(client, namespace);
  } catch (thrown) {
    const error = asKubeError(thrown);
    if (error.kind === 'notFound' || error.reason === 'namespace-terminating') {
      return it.skipped(`the namespace ${sanitize(namespace)} is not there to try it in`);
    }
    const remedy = error.reason === 'missing-rule' ? ADD_RULE : explainRefusedRecord(error).remedy;
    return it.warning(
      `${NOT_PINNED}, because a dry run on the ${name} has failed: ${error.detail}`,
      remedy,
    );
  }
  // A dry run shows neither the right to list, nor the right to create where the ConfigMap exists.
  const watched = watch.kind === 'one' ? watch.name : undefined;
  for (const verb of ['list', 'create']) {
    const { result, reason } = await examineRight(client, { ...RECORD, verb, namespace: watched });
    if (result === 'ok') continue;
    return it.warning(`${verb} on the ConfigMap ${RECORD_CONFIG_MAP}: ${reason}`, ADD_RULE);
  }
  return it.ok(`in a dry run on the ${name}, the guard rejects a label, and accepts the record`);
}

/** No admission policy sees a read, so this asks RBAC. A right that is limited to other names goes unnoticed. */
async function examineReading(client: KubeClient, namespaces: readonly string[]): Promise<Finding> {
  const rights = namespaces.flatMap((namespace) =>
    ['configmaps', 'secrets'].flatMap((resource) =>
      READING_VERBS.map((verb) => ({ verb, group: '', resource, namespace })),
    ),
  );
  const answers = await Promise.all(rights.map((right) => examineRight(client, right)));
  const granted = rights.filter((_, at) => answers[at]?.result === 'ok');
  const namespace = granted[0]?.namespace;
  if (namespace !== undefined) {
    const excess = granted
      .filter((one) => one.namespace === namespace)
      .map(({ verb, resource }) => `${verb} ${resource}`);
    const reason = `the controllers can read more than their record: in namespace ${sanitize(namespace)}, they may ${excess.join(', ')}`;
    return reads.warning(
      reason,
      `remove that from their roles. For ConfigMaps, they need only ${RECORDS_RBAC_RULE}`,
    );
  }
  // `examineRight` fails for a right that is denied, and warns if it gets no answer.
  const unanswered = answers.find(({ result }) => result === 'warning');
  if (unanswered !== undefined) return reads.skipped(unanswered.reason);
  const where = sanitize(namespaces.join(' and '));
  return reads.ok(`the controllers can read no other ConfigMap and no Secret in ${where}`);
}

/** With a pattern, the controllers have a ClusterRole, which also holds in their own namespace. */
function anyNamespace({ watch, serviceNamespace }: Scope): string {
  return watch.kind === 'one' ? watch.name : serviceNamespace;
}

function nameIn(namespace: string): string {
  return sanitize(`ConfigMap ${namespace}/${RECORD_CONFIG_MAP}`);
}
