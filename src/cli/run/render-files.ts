/** Renders a container's files and volumes, and records where the pod has each file. */

import { dirname, join, resolve } from 'node:path/posix';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import { listOf } from '../../shared/base/json.ts';
import type { Volume, VolumeMount } from '../../shared/wire/kubernetes.ts';
import { providing } from '../common/model/writer-entries.ts';
import type { App } from './app.ts';
import { Expander } from './expander.ts';
import { projectionsOf } from './real-secrets.ts';
import { type RenderContext, type Selection, warnLeftOut } from './values.ts';

export interface Files {
  readonly files: readonly RenderedFile[];
  /** For each delivered file or directory, its path in the pod and its path under the private directory. */
  readonly paths: ReadonlyMap<string, string>;
}

/** The default of Kubernetes for a Secret's files. */
const DEFAULT_MODE = 0o644;

export async function renderFiles(
  app: App,
  variables: ReadonlyMap<string, string>,
  context: RenderContext,
): Promise<Files> {
  const { values, skip, problems } = context;
  const expander = new Expander(variables);
  const files: RenderedFile[] = [];
  const paths = new Map<string, string>();
  const mountsOf = (volume: string) =>
    app.container.volumeMounts?.filter(({ name }) => name === volume && !skip.includes(name)) ?? [];
  const addVolume = (name: string, content: readonly RenderedFile[]) => {
    for (const mount of mountsOf(name)) {
      for (const file of content) {
        const inPod = pathsInPod(file.path, mount, expander).map(([path]) => path);
        if (inPod[0]) files.push({ ...file, path: inPod[0] });
        for (const path of inPod) paths.set(path, path);
      }
    }
  };
  const addFile = (file: RenderedFile) => {
    files.push(file);
    for (const pair of app.fileMounts.flatMap((one) => pathsInPod(file.path, one, expander)))
      paths.set(...pair);
  };

  const wanted = app.files.filter(({ path, source }) =>
    source.kind === 'volume'
      ? mountsOf(source.name).length > 0
      : source.kind !== 'variables' && app.fileMounts.length > 0 && !skip.includes(path),
  );
  const volumes = app.volumes.filter(({ name }) => mountsOf(name).length > 0);
  const projections = volumes.flatMap((one) => projectionsOf(one, app.realSecrets));
  await values.readAhead([...wanted, ...projections.map(sourcesOf)]);
  for (const file of wanted) {
    const { source } = file;
    const rendered = await values.renderFile(file);
    problems.push(...rendered.problems);
    if (source.kind === 'volume') addVolume(source.name, rendered.files.map(withoutVolumeName));
    else rendered.files.forEach(addFile);
  }
  for (const volume of volumes)
    addVolume(volume.name, await renderRealSecrets(volume, app, context));
  return { files, paths };
}

function sourcesOf({ secret, ...rest }: ReturnType<typeof projectionsOf>[number]): Selection {
  const keys = listOf(rest, 'items').map(({ key }) => String(key));
  return { secret, select: keys.length > 0 ? providing(secret.entry, keys) : () => true };
}

function withoutVolumeName(file: RenderedFile): RenderedFile {
  return { ...file, path: file.path.replace(/^\/[^/]+/, '') };
}

/** A failure is only a warning, because the manual promises that the command starts without these volumes. */
async function renderRealSecrets(
  volume: Volume,
  { realSecrets }: App,
  context: RenderContext,
): Promise<RenderedFile[]> {
  const byPath = new Map<string, RenderedFile>();
  const problems: string[] = [];
  for (const projection of projectionsOf(volume, realSecrets)) {
    const { secret, optional, defaultMode, ...rest } = projection;
    const items = listOf(rest, 'items');
    const rendered = await context.values.renderSecret(sourcesOf(projection));
    problems.push(...rendered.problems);
    if (rendered.problems.length > 0) continue;
    const wanted =
      items.length > 0 ? items : rendered.files.map((one) => ({ ...one, key: one.path }));
    for (const item of wanted) {
      const [key, path] = [String(item.key), String(item.path)];
      const file = rendered.files.find((one) => one.path === key);
      const mode = Number(item.mode ?? defaultMode ?? DEFAULT_MODE);
      if (file) byPath.set(path, { ...file, path, mode });
      else if (!optional) problems.push(`the Secret ${secret.entry.name} has no key ${key}`);
    }
  }
  warnLeftOut(`the volume ${volume.name}`, problems, context);
  return problems.length > 0 ? [] : [...byPath.values()];
}

/** Lists a volume's file and then its directories, as far as the mount shows them. */
function pathsInPod(
  file: string,
  { mountPath, subPath, subPathExpr }: VolumeMount,
  expander: Expander,
): [inPod: string, inVolume: string][] {
  const root = join(`/${subPath || expander.expand(String(subPathExpr ?? ''))}/`);
  const pairs: [string, string][] = [];
  for (let path = resolve('/', file); `${path}/`.startsWith(root); path = dirname(path)) {
    pairs.push([resolve(`/${mountPath}`, path.slice(root.length)), path]);
    if (path === '/') break;
  }
  return pairs;
}
