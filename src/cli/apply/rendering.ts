/** What Helm would install, as its dry run prints it. */
import { parseAllDocuments } from 'yaml';
import { elements, type Fields, fields, fieldsIn } from '../../shared/base/json.ts';
import type {
  ConfigMap,
  Deployment,
  KubeObject,
  NetworkPolicy,
  Pod,
} from '../../shared/wire/kubernetes.ts';
import { CONDITION_OF_ERRORS } from '../common/admission/denied-workloads.ts';
import { configMapNameOf } from '../common/configure/installation.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { isClusterWriter } from '../common/readers/cluster-writer.ts';

export interface Rendering {
  /** The values that the user has given. They may hold secrets. */
  readonly values: Fields;
  /** The chart's own values. */
  readonly defaults: Fields;
  /** Undefined if the values disable the controllers. */
  readonly controllers: Controllers | undefined;
  /** Empty if the values disable the admission policies. */
  readonly policiesForErrors: readonly ManifestObject[];
}

export interface Controllers {
  readonly deployment: Deployment;
  readonly config: ConfigMap;
  readonly networkPolicy: NetworkPolicy | undefined;
  /** The pod of `helm test`. */
  readonly doctor: Pod;
}

export function parseRendering(output: string): Rendering {
  // Helm 3 announces a first installation before the JSON.
  const { config, chart, manifest, hooks } = fieldsIn(output.slice(output.indexOf('{')));
  const tests = elements(hooks)
    .map(fields)
    .filter(({ events }) => elements(events).includes('test'));
  const manifests = [manifest, ...tests.map((hook) => hook['manifest'])].join('\n---\n');
  return {
    values: fields(config),
    defaults: fields(fields(chart)['values']),
    controllers: controllersIn(objectsIn(manifests, OF_CONTROLLERS)),
    policiesForErrors: objectsIn(manifests, FOR_ERRORS),
  };
}

const OF_CONTROLLERS = /^kind: (?:Deployment|ConfigMap|NetworkPolicy|Pod)$/m;
const FOR_ERRORS = new RegExp(`^ +name: ${CONDITION_OF_ERRORS}$`, 'm');

/** Parsing all admission policies would take longer than Helm's whole dry run. */
function objectsIn(manifests: string, wanted: RegExp): ManifestObject[] {
  const documents = manifests.split(/^---$/m).filter((one) => wanted.test(one));
  return parseAllDocuments(documents.join('\n---\n')).map((one) => one.toJS());
}

function controllersIn(objects: readonly KubeObject[]): Controllers | undefined {
  const find = <T>(kind: string, name?: string) =>
    objects.find((one) => one.kind === kind && (!name || one.metadata?.name === name)) as
      | T
      | undefined;
  const deployment = objects.find(
    ({ kind, metadata = {} }) => kind === 'Deployment' && !isClusterWriter({ metadata }),
  ) as Deployment | undefined;
  const doctor = find<Pod>('Pod');
  const config = find<ConfigMap>('ConfigMap', doctor && configMapNameOf(doctor.spec));
  if (!deployment || !doctor || !config) return undefined;
  return {
    deployment,
    doctor,
    config,
    networkPolicy: find('NetworkPolicy', deployment.metadata?.name),
  };
}
