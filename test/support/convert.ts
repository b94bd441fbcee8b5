import { globSync, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { parseManifest } from '../../src/cli/common/manifests/manifests.ts';
import { type ConvertCommand, runConvert } from '../../src/cli/convert/run-convert.ts';
import { readTextSync } from '../../src/shared/base/user-text.ts';
import type { KubeObject } from './chart/rendered-chart.ts';
import { ScratchFolder } from './real/scratch-folder.ts';

export function store(vault: object = {}, name = 'vault'): KubeObject {
  const spec = { provider: { vault: { server: 'https://vault:8200', path: 'secret', ...vault } } };
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name },
    spec,
  };
}

export function externalSecret(spec: object, metadata: object = {}): KubeObject {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'app', namespace: 'shop', ...metadata },
    spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, ...spec },
  };
}

export function ofVso(kind: string, spec: object, metadata: object = {}): KubeObject {
  const identity = { name: 'app', namespace: 'shop', ...metadata };
  return { apiVersion: 'secrets.hashicorp.com/v1beta1', kind, metadata: identity, spec };
}

export function staticSecret(transformation: object, spec: object = {}): KubeObject {
  const destination = { name: 'app', create: true, transformation };
  const place = { type: 'kv-v2', mount: 'secret', path: 'db' };
  return ofVso('VaultStaticSecret', { ...place, destination, ...spec });
}

/** The object as `kubectl get` prints it, in its second generation. */
export function exported(object: KubeObject, status?: object): KubeObject {
  return { ...object, metadata: { ...object.metadata, uid: 'a1', generation: 2 }, status };
}

/** Pipes the objects into `convert` as kubectl's List. The files are read as kubectl reads them. */
export async function converted(
  input: readonly object[] | string,
  flags: Partial<ConvertCommand> = {},
) {
  const list = { apiVersion: 'v1', kind: 'List', items: input };
  const { outputDir = new ScratchFolder('converted').file('out') } = flags;
  let printed = '';
  const print = (text: string) => {
    printed += text;
  };
  const stdin = Readable.from([
    Buffer.from(typeof input === 'string' ? input : JSON.stringify(list)),
  ]);
  const code = await runConvert(
    { filename: ['-'], ...flags, outputDir },
    { stdin, readFile: readTextSync, print, complain: print },
  );
  const names = globSync(['*.yaml', 'vaultsecrets/*'], { cwd: outputDir }).sort();
  const textOf = (name: string) => readFileSync(`${outputDir}/${name}`, 'utf8');
  const objectsIn = (name: string): readonly KubeObject[] =>
    parseManifest(textOf(name), name).objects;
  const valuesIn = (name: string): KubeObject => objectsIn(name)[0] ?? {};
  /** The specs of a namespace's VaultSecrets, by the objects' names. */
  const specsIn = (namespace: string): KubeObject =>
    Object.fromEntries(
      objectsIn(`vaultsecrets/${namespace}.yaml`).map(({ metadata, spec }) => [
        metadata.name,
        spec,
      ]),
    );
  return { code, printed, names, outputDir, textOf, objectsIn, valuesIn, specsIn };
}

/** An exported ExternalSecret that the operator serves. By default, it reads `secret/teams/NAMESPACE/NAME`. */
export function served(namespace: string, name: string, spec: object = {}): KubeObject {
  const dataFrom = [{ extract: { key: `teams/${namespace}/${name}` } }];
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  return exported(externalSecret({ dataFrom, ...spec }, { namespace, name }), status);
}

/** Five Secrets in each of the namespaces `team-N`, and their store. */
export function teams(count: number): KubeObject[] {
  const names = ['api', 'cache', 'db', 'mail', 'queue'];
  const objects = Array.from({ length: count }, (_, n) =>
    names.map((name) => served(`team-${n}`, name)),
  );
  return [store(), ...objects.flat()];
}
