/** Lets Helm render a chart, for an installation and for an upgrade. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { elements, fields, text } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { InputError } from '../manifests/input-error.ts';
import type { Source } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { type DeadValue, findDeadValues } from './dead-values.ts';
import { helmTemplate, type Template } from './helm.ts';
import type { Limits } from './limits.ts';
import { type Effect, effectOf, type Try } from './lookups.ts';
import { withoutPasswords } from './passwords.ts';
import { withCopiedPipes } from './pipes.ts';
import { type Cluster, pathOf, withStandIn } from './stand-in.ts';
import { TemporaryFolder } from './temporary-folder.ts';
import { valuesOf } from './written-files.ts';

export interface Release {
  readonly name: string;
  readonly chart: string;
  readonly namespace: string;
  /** Helm's flags that say where the chart is. */
  readonly chartFlags: readonly string[];
  /** Helm's flags for the values and the cluster's capabilities. */
  readonly valueFlags: readonly string[];
  readonly limits?: Limits;
  /** The discovered file among the values, which the report names. */
  readonly foundValues?: string | undefined;
}

export interface Lookup {
  /** Its path in the API. */
  readonly path: string;
  readonly step: 'install' | 'upgrade';
  readonly effect: Effect;
}

export interface Rendering {
  /** The user's values, without the chart's defaults. */
  readonly values: unknown;
  readonly objects: readonly ManifestObject[];
  readonly sources?: readonly Source[];
  /** What the chart looks up, other than its own objects. Undefined if the objects were rendered by someone else. */
  readonly lookups: readonly Lookup[] | undefined;
  readonly deadValues: readonly DeadValue[];
  /** Helm's message, if a part of the check could not be rendered. */
  readonly failure: string | undefined;
}

const UNKNOWN_KIND = /no matches for kind "(\w+)" in version "([^"]+)"/g;

/** @throws InputError */
export async function render(release: Release, variables: Environment): Promise<Rendering> {
  using temporary = new TemporaryFolder();
  const folder = temporary.path;
  const helm = helmTemplate(release, variables, temporary, release.limits);
  const { chart, chartFlags, namespace } = release;
  const valueFlags = await withCopiedPipes(release.valueFlags, folder);
  const { values, version, apis } = await readInputs(helm, join(folder, 'inputs'), valueFlags);
  const renderWith = (flags: readonly string[]) =>
    renderSteps((...args) => helm(chart, ...chartFlags, ...flags, ...args), {
      version,
      apis,
      namespace,
    });

  const rendered = await renderWith(valueFlags);
  let { failure } = rendered;
  const deadValues = await findDeadValues({ values, valueFlags }, folder, async (flags) => {
    const marked = await renderWith(flags);
    failure ??= marked.failure;
    return marked.objects;
  });
  return {
    ...rendered,
    sources: [...rendered.sources, ...valuesOf(chart, valueFlags)],
    values,
    deadValues: failure ? [] : deadValues,
    failure: failure && withoutPasswords(failure, [...chartFlags, ...valueFlags], values),
  };
}

/**
 * Renders only an installation, in which `lookup` finds nothing.
 * @throws InputError
 */
export async function renderOnce(release: Release, variables: Environment): Promise<Rendering> {
  using temporary = new TemporaryFolder();
  const { chart, chartFlags, valueFlags, limits } = release;
  const helm = helmTemplate(release, variables, temporary, limits);
  const { source, objects, failure } = await helm(chart, ...chartFlags, ...valueFlags);
  return {
    values: {},
    objects,
    sources: source ? [source, ...valuesOf(chart, valueFlags)] : [],
    lookups: [],
    deadValues: [],
    failure,
  };
}

async function renderSteps(template: Template, cluster: Omit<Cluster, 'objects'>) {
  const objects: ManifestObject[] = [];
  const lookups: Lookup[] = [];
  const sources: Source[] = [];
  let failure: string | undefined;
  const pathIn = (object: ManifestObject) => pathOf(object, cluster.namespace);

  for (const step of ['install', 'upgrade'] as const) {
    const flag = `--is-upgrade=${step === 'upgrade'}`;
    // The upgrade finds what the installation has created, because one lookup can depend on another.
    const installed = objects.map((object) => [pathIn(object), object] as const);
    // This is how Argo CD renders the chart. It also tells the stand-in which kinds to offer.
    objects.push(...(await template(flag)).objects);
    const kinds = objects.map(({ apiVersion, kind }) => `${text(apiVersion)}/${text(kind)}`);
    const attempt: Try = async (found) => {
      const stored = new Map(found ? [...installed, found] : installed);
      const { asked, result } = await withStandIn(
        { ...cluster, apis: [...cluster.apis, ...kinds], objects: stored },
        (url) =>
          template(
            flag,
            '--dry-run=server',
            '--disable-openapi-validation',
            `--kube-apiserver=${url}`,
          ),
      );
      // A lookup can bring an object of a further kind.
      const unknown = [...(result.failure ?? '').matchAll(UNKNOWN_KIND)]
        .map(([, kind, apiVersion]) => `${apiVersion}/${kind}`)
        .filter((kind) => !kinds.includes(kind));
      kinds.push(...unknown);
      if (unknown.length > 0) return attempt(found);
      const own = new Set([...objects, ...result.objects].map(pathIn));
      return { ...result, asked: [...new Set(asked)].filter((path) => !own.has(path)) };
    };
    const without = await attempt();
    objects.push(...without.objects);
    if (without.source) sources.push(without.source);
    let isRendered = without.failure === undefined;
    for (const path of without.asked) {
      const { effect, objects: more } = await effectOf(path, without, objects, attempt);
      lookups.push({ path, step, effect });
      objects.push(...(more ?? []));
      isRendered ||= more !== undefined;
    }
    if (!isRendered) failure ??= without.failure;
  }
  return { objects, sources, lookups, failure };
}

/** Renders a chart that only prints its inputs, so that Helm itself merges the files and flags. */
async function readInputs(template: Template, chart: string, flags: readonly string[]) {
  await mkdir(join(chart, 'templates'), { recursive: true });
  await writeFile(join(chart, 'Chart.yaml'), '{ apiVersion: v2, name: inputs, version: 1.0.0 }');
  await writeFile(
    join(chart, 'templates/inputs.yaml'),
    `values: {{ toJson .Values }}
apis: {{ toJson .Capabilities.APIVersions }}
version: {{ with .Capabilities.KubeVersion }}{{ dict "gitVersion" .Version "major" .Major "minor" .Minor | toJson }}{{ end }}`,
  );
  const { objects, failure } = await template(chart, ...flags);
  if (failure) throw new InputError(withoutPasswords(failure, flags));
  const { values, version, apis } = objects[0] ?? {};
  return { values, version: fields(version), apis: elements(apis).map(String) };
}
