import { version } from '../../../src/shared/base/version.ts';
import { helmSucceeds } from '../../support/chart/helm.ts';
import { VALUES_FILES } from '../../support/chart/rendered-chart.ts';

const VALUES = {
  'kubernetes-vault': [
    `--values=${VALUES_FILES.get('quick-start')}`,
    '--set=injection.enabled=true',
  ],
  'vault-secrets': ['--set=secrets.db.from=secret/apps/shop/db'],
};

/** The prefixes of our images, in pods and in the admission policies' expressions. */
export function registriesIn(manifests: string): string[] {
  const image = new RegExp(
    `(?:image|expression): .*?([\\w.:/-]*)kubernetes-vault[\\w-]*:${version()}`,
    'g',
  );
  return [...new Set([...manifests.matchAll(image)].map(([, prefix = '']) => prefix))];
}

/** @param args for `helm template`, beginning with the chart's address */
export async function registriesOf(
  name: keyof typeof VALUES,
  ...args: readonly string[]
): Promise<string[]> {
  return registriesIn(
    await helmSucceeds('template', name, ...args, '--kube-version=1.36.0', ...VALUES[name]),
  );
}
