/** Does the kubelet's part in memory, so that the pod's own code can plan its secrets outside a pod. */
import { join } from 'node:path/posix';
import { planSecrets, type SecretPlan } from '../../../pod/secrets/plan/plan.ts';
import { volumesOf } from '../../../pod/secrets/plan/volumes.ts';
import { fields, text } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import type {
  ConfigMap,
  KubeObject,
  PodTemplate,
  VolumeMount,
} from '../../../shared/wire/kubernetes.ts';
import { annotationsOf } from './workloads.ts';

/** A pod or a pod template, with what the kubelet could mount into it. */
export interface PodModel {
  readonly pod: PodTemplate;
  /** The known ConfigMaps of its namespace, by name. */
  readonly configMaps: ReadonlyMap<string | undefined, ConfigMap>;
}

/** What our container is given in that pod. */
export interface ContainerInputs {
  readonly environment: Environment;
  /** The keys of the annotations in ANNOTATIONS_PATH. */
  readonly annotations?: readonly string[];
  /** The name of the ConfigMap in TEMPLATES_PATH. */
  readonly templates?: string | undefined;
  /** Its mounts of the pod's own volumes. */
  readonly mounts?: readonly VolumeMount[];
}

const SETTINGS = {
  mode: 'token',
  keepRenewing: true,
  statePath: undefined,
  credentialsPath: '',
  tokenFile: undefined,
} as const;

export function planPod(model: PodModel, inputs: ContainerInputs): SecretPlan {
  const { environment, annotations = [], templates, mounts = [] } = inputs;
  const { ANNOTATIONS_PATH, TEMPLATES_PATH } = environment;
  const files = new Map<string, string | Buffer>();
  for (const key of annotations)
    files.set(`${ANNOTATIONS_PATH}/${key}`, String(annotationsOf(model.pod)[key]));
  for (const [key, content] of filesIn(model.configMaps.get(templates)))
    files.set(`${TEMPLATES_PATH}/${key}`, content);
  for (const { name, mountPath, subPath = '' } of mounts) {
    const source = model.pod.spec?.volumes?.find((volume) => volume.name === name)?.configMap;
    for (const [key, content] of filesIn(model.configMaps.get(source?.name))) {
      const path = source?.items ? source.items.find((item) => item.key === key)?.path : key;
      if (path?.startsWith(subPath))
        files.set(join('/', mountPath, path.slice(subPath.length)), content);
    }
  }
  return planSecrets(environment, SETTINGS, volumesOf(files));
}

/** An object without a namespace counts as being in this one. Of two with the same name, the last one counts. */
export function configMapsIn(
  objects: readonly KubeObject[],
  namespace: string,
): PodModel['configMaps'] {
  const found = objects
    .filter((one): one is ConfigMap => one.kind === 'ConfigMap')
    .filter(({ metadata }) => (metadata?.namespace ?? namespace) === namespace);
  return new Map(found.map((one) => [one.metadata?.name, one]));
}

/**
 * Returns a file of one of the pod's volumes, or undefined if the volume is not a known ConfigMap.
 * @throws Error if the ConfigMap lacks the file
 */
export function readFromVolume(
  { pod, configMaps }: PodModel,
  volume: string,
  file: string,
): string | undefined {
  const { name, items } = pod.spec?.volumes?.find((one) => one.name === volume)?.configMap ?? {};
  const configMap = typeof name === 'string' ? configMaps.get(name) : undefined;
  if (configMap === undefined) return undefined;
  const key = items?.length ? (text(items.find((item) => item.path === file)?.key) ?? '') : file;
  const content = contentOf(configMap, key);
  if (content === undefined) throw new Error(`the ConfigMap ${name} has no ${file}`);
  return content.toString();
}

function filesIn(configMap: ConfigMap = {}): (readonly [key: string, content: string | Buffer])[] {
  const keys = [configMap.data, configMap.binaryData].map(fields).flatMap(Object.keys);
  return keys.map((key) => [key, contentOf(configMap, key) ?? '']);
}

function contentOf({ data, binaryData }: ConfigMap, key: string): string | Buffer | undefined {
  const [plain, binary] = [fields(data)[key], fields(binaryData)[key]];
  if (typeof plain === 'string') return plain;
  return typeof binary === 'string' ? Buffer.from(binary, 'base64') : undefined;
}
