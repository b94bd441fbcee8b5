import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { BEFORE_LEASE_REPORTS, formerDist } from '../../test/support/former/former-dist.ts';
import { applyObjects } from './kubectl.ts';
import type { Reader } from './reader.ts';

/**
 * Applies manifests whose pods run rc.2's init program. The node has no image of that release, so
 * `inject` adds our container, and the release's bundles are mounted over those of the image.
 * @param command prints the manifests
 */
export async function applyWithFormerInit(reader: Reader, command: string): Promise<void> {
  const text = await reader.typed(`${command} | kubernetes-vault inject`);
  const objects: KubeObject[] = parseAllDocuments(text).flatMap((one) => one.toJS() ?? []);
  for (const { spec } of objects.filter(({ kind }) => kind === 'Deployment')) {
    const { volumes, initContainers } = spec.template.spec;
    volumes.push({ name: 'former', hostPath: { path: await formerDist(BEFORE_LEASE_REPORTS) } });
    initContainers[0].volumeMounts.push({ name: 'former', mountPath: '/app', readOnly: true });
  }
  await applyObjects(...objects);
}
