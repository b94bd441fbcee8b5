/**
 * Predicts what would fail in an app's pod after it has moved off the Vault Agent Injector. These are problems that the
 * admission policy cannot see, such as a broken template or a missing ConfigMap.
 */
import { join, relative } from 'node:path/posix';
import { agentFiles } from '../../pod/secrets/plan/agent-files.ts';
import { overlap } from '../../pod/secrets/plan/grammar.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import type { App, PolicyVariables } from '../common/admission/policy.ts';
import { configMapsIn, type PodModel, readFromVolume } from '../common/model/pod-model.ts';
import { findTemplateError } from '../common/model/template-check.ts';

/** An app, with the result of evaluating the admission policy for the injector's annotations on it. */
export interface EvaluatedApp extends App {
  readonly variables: PolicyVariables['agent'];
}

export interface Prediction {
  readonly failures: readonly string[];
  /** The paths of the templates that could not be checked, because they are in none of the known ConfigMaps. */
  readonly uncheckedTemplates: readonly string[];
}

export interface ConfigMaps {
  /** Objects of other kinds are ignored. */
  readonly objects: readonly KubeObject[];
  /** Whether `objects` has all ConfigMaps of the namespace, so that any other one is known not to exist. */
  readonly isComplete: boolean;
}

/** Whether the report needs the ConfigMaps of the app's namespace. */
export function usesConfigMaps({ variables }: EvaluatedApp): boolean {
  // Only an app that keeps its role at Vault's Kubernetes auth method, instead of moving to an AppRole, can take its
  // templates from a volume.
  const { asksAgent: usesInjectorAnnotations, keepsRole: keepsKubernetesAuthRole } = variables;
  if (!(usesInjectorAnnotations && keepsKubernetesAuthRole)) return false;
  // `borrowed` lists the app's volumes that our container also mounts, for example to read templates.
  return variables.caConfigMap !== '' || variables.borrowed.length > 0;
}

/** Works out the app's files with the same code as the init container, and checks them without asking Vault. */
export function predictFailures(app: EvaluatedApp, configMaps: ConfigMaps): Prediction {
  // Of two ConfigMaps with the same name, the report takes the first.
  const model = {
    pod: app.pod,
    configMaps: configMapsIn(configMaps.objects.toReversed(), app.namespace),
  };
  const failures: string[] = [];
  const uncheckedTemplates: string[] = [];
  const read = (path: string) => {
    const content = readTemplate(path, app, model);
    if (content === undefined) uncheckedTemplates.push(path);
    return content ?? '';
  };
  const annotations = new Map(Object.entries(app.variables.agent));
  const files = agentFiles(annotations, read, (origin, problem) => {
    failures.push(`${origin} ${problem}`);
  });
  const hasToken = /^(1|t|true)$/i.test(annotations.get('agent-inject-token') ?? '');
  const usedPaths = hasToken ? ['token'] : [];
  for (const { path, source } of files) {
    if (usedPaths.some((other) => overlap(other, path))) failures.push(`two files claim ${path}`);
    usedPaths.push(path);
    const error = source.kind === 'template' ? findTemplateError(source.text) : undefined;
    if (error !== undefined) failures.push(`the template for ${path}, ${error.message}`);
  }
  const caConfigMap =
    app.variables.keepsRole && configMaps.isComplete ? app.variables.caConfigMap : '';
  if (caConfigMap !== '' && !model.configMaps.has(caConfigMap)) {
    failures.push(
      `the namespace has no ConfigMap ${caConfigMap} with Vault's CA: create it, or set injection.ca.pem`,
    );
  }
  return { failures, uncheckedTemplates };
}

/**
 * Returns the template that the container would find at `path`, or undefined if it is not in a known ConfigMap.
 * @throws Error if the ConfigMap is known but lacks the file
 */
function readTemplate(path: string, app: EvaluatedApp, model: PodModel): string | undefined {
  const mount = app.variables.borrowed
    .filter(({ folder }) => `${path}/`.startsWith(folder))
    .toSorted((a, b) => b.folder.length - a.folder.length)[0];
  return (
    mount && readFromVolume(model, mount.name, join(mount.subPath, relative(mount.folder, path)))
  );
}
