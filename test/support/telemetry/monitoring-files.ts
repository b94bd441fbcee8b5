import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';

/** The path of a file in deploy/monitoring. */
export function monitoringFile(name: 'alerts.yaml' | 'dashboard.json'): string {
  return fileURLToPath(new URL(`../../../deploy/monitoring/${name}`, import.meta.url));
}

/** The unit tests of the alerts, for promtool. */
export const ALERTS_TESTS = globSync(
  fileURLToPath(new URL('../../monitoring/*-test.yaml', import.meta.url)),
);

/** The PromQL query with a name, such as that of an alert or a panel. */
export interface Expression {
  readonly name: string;
  readonly expr: string;
}

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<'summary' | 'description', string>>;
}

export function alertRules(): AlertRule[] {
  const text = readFileSync(monitoringFile('alerts.yaml'), 'utf8');
  return (parse(text) as { groups: { rules: AlertRule[] }[] }).groups.flatMap(({ rules }) => rules);
}

export function alertExpressions(): Expression[] {
  return alertRules().map(({ alert: name, expr }) => ({ name, expr }));
}

interface Dashboard {
  readonly templating: {
    readonly list: readonly {
      readonly name: string;
      readonly query?: string | { query: string };
    }[];
  };
  readonly panels: readonly {
    readonly id: number;
    readonly title: string;
    readonly targets: readonly { readonly expr: string }[];
    readonly gridPos: {
      readonly x: number;
      readonly y: number;
      readonly w: number;
      readonly h: number;
    };
  }[];
}

export function dashboard(): Dashboard {
  return JSON.parse(readFileSync(monitoringFile('dashboard.json'), 'utf8'));
}

/** The queries of the panels and the variables, as Grafana sends them. */
export function dashboardExpressions(): Expression[] {
  const { panels, templating } = dashboard();
  const variables = templating.list.flatMap(({ name, query }) =>
    typeof query !== 'object' ? [] : [{ name: `$${name}`, expr: query.query }],
  );
  const targets = panels.flatMap(({ title: name, targets: all }) =>
    all.map(({ expr }) => ({ name, expr })),
  );
  return [...variables, ...targets].map(({ name, expr }) => ({
    name,
    expr: expr.replaceAll('$__rate_interval', '5m').replaceAll('$job', '.*'),
  }));
}
