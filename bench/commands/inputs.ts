/** The inputs of the scenario `commands`. */
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';

export const SIZES = {
  small: {
    secrets: 1,
    inTemplate: 1,
    workloads: 1,
    namespaces: 3,
    deleted: 1,
    waiting: 1,
    groups: 1,
  },
  large: {
    secrets: 50,
    inTemplate: 20,
    workloads: 2_000,
    namespaces: 300,
    deleted: 100,
    waiting: 2_000,
    groups: 50,
  },
} as const;

export type Size = (typeof SIZES)[keyof typeof SIZES];

export function times<T>(length: number, make: (at: number) => T): T[] {
  return Array.from({ length }, (_, at) => make(at));
}

/** Each has the field `key`. */
export function secrets(count: number) {
  return times(count, (at) => ({
    name: `KEY_${at}`,
    path: `secret/data/apps/shop/api-${at}`,
    value: `value-${at}`,
  }));
}

export function lines(count: number): string {
  return secrets(count)
    .map(({ name, path }) => `${name} = ${path}#key\n`)
    .join('');
}

/** The text of a file, and the template that renders it. */
export interface File {
  readonly name: string;
  readonly template: string;
  readonly value: string;
}

export function fileForEach(count: number): File[] {
  return secrets(count).map(({ name, path, value }) => ({
    name,
    value,
    template: `{{ with secret "${path}" }}{{ .Data.data.key }}{{ end }}`,
  }));
}

/** The condition needs a secret too, so nothing can tell beforehand that the others will be read. */
export function fileWithBranch(count: number): File {
  const parts = fileForEach(count);
  const condition = '(secret "secret/data/apps/shop/switch").Data.data.key';
  return {
    name: 'config',
    template: `{{ if ${condition} }}${parts.map(({ template }) => template).join()}{{ end }}`,
    value: parts.map(({ value }) => value).join(),
  };
}

export function deployment(name: string, namespace: string, variables: string): KubeObject {
  const container = {
    name: 'app',
    image: `registry.example/${name}:1.0`,
    ports: [{ containerPort: 8080 }],
    env: [{ name: 'MODE', value: 'prod' }],
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: {
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name }, annotations: { [ANNOTATION.env]: variables } },
        spec: { containers: [container] },
      },
    },
  };
}

/** Each has two secrets. The first is alone in its namespace, and the others share the remaining ones. */
export function workloads(count: number): KubeObject[] {
  return times(count, (at) => {
    const namespace = `team-${at && 1 + (at % (SIZES.large.namespaces - 1))}`;
    const folder = `secret/apps/${namespace}`;
    const variables = `API_KEY = ${folder}/api-${at}#key\nDB_PASSWORD = ${folder}/db#password\n`;
    return deployment(`app-${at}`, namespace, variables);
  });
}
