/** What would go wrong in the pod of an app of the injector, although the admission policy serves it. */
import { join, relative } from 'node:path/posix';
import { elements, type Fields, fields, text } from '../base/json.ts';
import { agentFiles } from '../secrets/agent-files.ts';
import { overlap } from '../secrets/grammar.ts';
import type { App, Reviews } from './policy.ts';
import { findTemplateError } from './template-check.ts';

/** An app, and what the policy for the injector's annotations makes of it. */
export interface ReviewedApp extends App {
  readonly review: Reviews['agent'];
}

export interface Foresight {
  readonly failures: readonly string[];
  /** The paths of templates that are in no ConfigMap that the report knows. */
  readonly unread: readonly string[];
}

export interface ConfigMaps {
  readonly objects: readonly Fields[];
  /** Whether one that is not among them does not exist. */
  readonly areAll: boolean;
}

/** Whether the report needs the ConfigMaps of the app's namespace. */
export function usesConfigMaps({ review }: ReviewedApp): boolean {
  if (!(review.asksAgent && review.keepsRole)) return false;
  return review.caConfigMap !== '' || review.borrowed.length > 0;
}

/** Plans the files as the init container does. */
export function foresee(app: ReviewedApp, configMaps: ConfigMaps): Foresight {
  const [failures, unread]: [string[], string[]] = [[], []];
  const read = (path: string) => {
    const content = templateAt(path, app, configMaps);
    if (content === undefined) unread.push(path);
    return content ?? '';
  };
  const annotations = new Map(Object.entries(app.review.agent));
  const files = agentFiles(annotations, read, (origin, problem) => {
    failures.push(`${origin} ${problem}`);
  });
  const hasToken = /^(1|t|true)$/i.test(annotations.get('agent-inject-token') ?? '');
  const taken = hasToken ? ['token'] : [];
  for (const { path, source } of files) {
    if (taken.some((other) => overlap(other, path))) failures.push(`two files claim ${path}`);
    taken.push(path);
    const mistake = source.kind === 'template' ? findTemplateError(source.text) : undefined;
    if (mistake !== undefined) failures.push(`the template for ${path}, ${mistake}`);
  }
  const ca = app.review.keepsRole && configMaps.areAll ? app.review.caConfigMap : '';
  if (ca !== '' && configMapOf(app, ca, configMaps) === undefined) {
    failures.push(
      `the namespace has no ConfigMap ${ca} with Vault's CA: create it, or set injection.ca.pem`,
    );
  }
  return { failures, unread };
}

function configMapOf(app: App, wanted: string, { objects }: ConfigMaps): Fields | undefined {
  return objects.find(({ metadata }) => {
    const { name, namespace = app.namespace } = fields(metadata);
    return name === wanted && namespace === app.namespace;
  });
}

/** @throws Error if the ConfigMap is known, and lacks the file */
function templateAt(path: string, app: ReviewedApp, configMaps: ConfigMaps) {
  const mount = app.review.borrowed
    .filter(({ folder }) => `${path}/`.startsWith(folder))
    .toSorted((a, b) => b.folder.length - a.folder.length)[0];
  const volume = elements(fields(app.pod['spec'])['volumes'])
    .map(fields)
    .find(({ name }) => name === mount?.name);
  const { name, items } = fields(volume?.['configMap']);
  const configMap = typeof name === 'string' ? configMapOf(app, name, configMaps) : undefined;
  if (mount === undefined || configMap === undefined) return undefined;

  const file = join(mount.subPath, relative(mount.folder, path));
  const listed = elements(items).map(fields);
  const key =
    listed.length === 0 ? file : text(listed.find((one) => one['path'] === file)?.['key']);
  const [plain, binary] = ['data', 'binaryData'].map((part) => fields(configMap[part])[key ?? '']);
  if (typeof plain === 'string') return plain;
  if (typeof binary === 'string') return Buffer.from(binary, 'base64').toString();
  throw new Error(`the ConfigMap ${text(name)} has no ${file}`);
}
