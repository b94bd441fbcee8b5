/** Lets the user's Helm render a chart, for an installation and for an upgrade. It never reaches the user's cluster. */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { InputError } from '../inject/input-error.ts';
import { parseManifest } from '../inject/manifests.ts';
import { pathOf, withStandIn } from './stand-in.ts';

export interface Release {
  readonly name: string;
  readonly chart: string;
  readonly namespace: string;
  /** Helm's flags that say where the chart is. */
  readonly chartFlags: readonly string[];
  /** Helm's flags for the values and the cluster's capabilities. */
  readonly valueFlags: readonly string[];
}

export interface Rendering {
  /** The user's values, without the chart's defaults. */
  readonly values: unknown;
  readonly objects: readonly Fields[];
  /** The API paths that the chart looks up, other than those of its own objects, each with when it first does. */
  readonly lookups: ReadonlyMap<string, string>;
  /** Helm's message, if the chart can't be installed without what it looks up. There are no objects then. */
  readonly failure: string | undefined;
}

type Template = (
  ...args: string[]
) => Promise<{ objects: readonly Fields[]; failure: string | undefined }>;

/** Helm 4 goes on to validate the objects, which the stand-in can't do. By then, every template has been rendered. */
const AFTER_RENDERING = /^Error: unable to build kubernetes objects from release manifest/m;

/** @throws InputError */
export async function render(release: Release, variables: Environment): Promise<Rendering> {
  await using atEnd = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'kubernetes-vault-check-'));
  atEnd.defer(() => rm(folder, { recursive: true }));
  const template = helmTemplate(release, variables, folder);
  const { values, version, apis } = await readInputs(template, join(folder, 'inputs'));
  const { namespace } = release;
  const objects: Fields[] = [];
  const lookups = new Map<string, string>();
  const failures: (string | undefined)[] = [];

  for (const step of ['install', 'upgrade']) {
    const args = [release.chart, ...release.chartFlags, `--is-upgrade=${step === 'upgrade'}`];
    // The upgrade finds what the installation has created, because one lookup can depend on another.
    const installed = [...objects];
    const offline = await template(...args);
    objects.push(...offline.objects);
    failures.push(offline.failure);
    const kinds = objects.map(({ apiVersion, kind }) => `${text(apiVersion)}/${text(kind)}`);
    const cluster = { version, apis: [...apis, ...kinds], namespace, objects: installed };
    const {
      asked,
      result: { failure },
    } = await withStandIn(cluster, (url) =>
      template(...args, '--dry-run=server', `--kube-apiserver=${url}`),
    );
    const own = new Set(objects.map((object) => pathOf(object, namespace)));
    for (const path of asked) if (!(own.has(path) || lookups.has(path))) lookups.set(path, step);
    // After a lookup that has found nothing, a failure is to be expected, and no Secret passes the check anyway.
    if (failure && !AFTER_RENDERING.test(failure) && lookups.size === 0)
      throw new InputError(failure);
  }
  return { values, objects, lookups, failure: failures[0] };
}

/** Renders a chart that only prints its inputs, so that Helm itself merges the files and flags. */
async function readInputs(template: Template, chart: string) {
  await mkdir(join(chart, 'templates'), { recursive: true });
  await writeFile(join(chart, 'Chart.yaml'), '{ apiVersion: v2, name: inputs, version: 1.0.0 }');
  await writeFile(
    join(chart, 'templates/inputs.yaml'),
    `values: {{ toJson .Values }}
apis: {{ toJson .Capabilities.APIVersions }}
version: {{ with .Capabilities.KubeVersion }}{{ dict "gitVersion" .Version "major" .Major "minor" .Minor | toJson }}{{ end }}`,
  );
  const { objects, failure } = await template(chart);
  if (failure) throw new InputError(failure);
  const { values, version, apis } = fields(objects[0]);
  return { values, version: fields(version), apis: elements(apis).map(String) };
}

function helmTemplate(
  { name, namespace, valueFlags }: Release,
  variables: Environment,
  folder: string,
): Template {
  const env = {
    // With HELM_DEBUG, Helm's errors would quote the manifests.
    ...Object.fromEntries(
      Object.entries(variables).filter(
        ([key]) => !/^(HELM_KUBE|HELM_DRIVER|HELM_DEBUG|KUBERNETES_)/.test(key),
      ),
    ),
    KUBECONFIG: join(folder, 'none'),
    KUBECACHEDIR: folder,
    // Discovery takes a request for each API, which Helm would otherwise slow down.
    HELM_BURST_LIMIT: '1000',
  };
  return async (...args) => {
    const all = ['template', name, ...args, `--namespace=${namespace}`, ...valueFlags];
    const { promise, resolve } = Promise.withResolvers<[output: string, failure?: string]>();
    execFile('helm', all, { env, maxBuffer: Number.POSITIVE_INFINITY }, (error, stdout, stderr) => {
      // The error's own message is not used, because it has the values of --set.
      if (error === null) resolve([stdout]);
      else
        resolve([
          '',
          stderr.trim() ||
            `cannot run helm (${error.code ?? error.signal}): put Helm 3.13 or later on the PATH`,
        ]);
    }).stdin?.end();
    const [output, failure] = await promise;
    return { objects: parseManifest(output, "Helm's output").objects, failure };
  };
}
