import { readFileSync } from 'node:fs';
import { withFigures } from '../../bench/report/readme-figures.ts';
import { FULL_REPORT, README, SUMMARY } from '../../bench/report/report-file.ts';
import { summary } from '../../bench/report/summary.ts';
import { version } from '../../src/shared/base/version.ts';
import { vaultSecretCrd } from '../chart/vault-secret-crd.ts';
import {
  withSharedRules,
  writeEmptyValues,
  writeValuesSchema,
} from '../chart/write-values-schema.ts';
import { withAdmittedPod } from '../docs/admitted-pod.ts';
import { withAnnotationTables } from '../docs/annotations.ts';
import { withCommands } from '../docs/commands.ts';
import { withGeneratedParts } from '../docs/configuration.ts';
import { withEventTables } from '../docs/events.ts';
import { withMetricsTable } from '../docs/metrics.ts';
import { PROMISED_NAMES, withNewNames } from '../docs/public-names.ts';
import { withSetupKeys } from '../docs/setup-options.ts';
import { messagesPage } from '../messages/page.ts';
import { withCurrentQuotes } from '../messages/quotes.ts';
import { SECTIONS } from '../messages/sections.ts';
import { POLICIES, policyFrom } from '../policies/assemble.ts';
import { ACCESS_SCHEMA_FILE, accessSchema } from './access-schema.ts';
import { CONFIGURATION_SCHEMA_FILE, configurationSchema } from './configuration-schema.ts';
import {
  withChartVersion,
  withDownloadVersion,
  withImageTags,
  withLockVersion,
  withPinnedChart,
} from './version.ts';

export interface Generator {
  /** A glob, from the project's root. */
  readonly files: string;
  readonly rewrite: (text: string) => string;
}

const CHART = 'deploy/helm/kubernetes-vault';
const read = (path: string) => readFileSync(path, 'utf8');

/** The files of which no line is written by hand. */
const WHOLE_FILES: readonly Generator[] = [
  ...Object.entries(POLICIES).map(([source, file]) => ({
    files: `${CHART}/files/injection/${file}`,
    rewrite: () => policyFrom(source),
  })),
  {
    files: `${CHART}/values.schema.json`,
    rewrite: () => writeValuesSchema(read(`${CHART}/values.yaml`)),
  },
  {
    files: `${CHART}/files/empty-values.json`,
    rewrite: () => writeEmptyValues(read(`${CHART}/values.yaml`)),
  },
  { files: `${CHART}/files/real-secrets/crd.yaml`, rewrite: vaultSecretCrd },
  { files: ACCESS_SCHEMA_FILE, rewrite: () => accessSchema() },
  { files: CONFIGURATION_SCHEMA_FILE, rewrite: configurationSchema },
  { files: SUMMARY, rewrite: () => summary(read(FULL_REPORT)) },
];

/** Every file that follows from others, in whole or in part. A new one needs a new row. */
export const GENERATORS: readonly Generator[] = [
  // The policies and their page come before the image tags, which their sources get only in the same run.
  ...WHOLE_FILES,
  {
    files: 'deploy/helm/vault-secrets/values.schema.json',
    rewrite: (text) => withSharedRules(text, read(`${CHART}/values.yaml`)),
  },
  { files: 'package-lock.json', rewrite: (text) => withLockVersion(text, version()) },
  { files: 'deploy/helm/*/Chart.yaml', rewrite: (text) => withChartVersion(text, version()) },
  { files: README, rewrite: (text) => withFigures(text, read(FULL_REPORT)) },
  {
    files: 'docs/how-to/{gitops,from-external-secrets,from-release}.md',
    rewrite: (text) => withPinnedChart(text, version()),
  },
  {
    files: 'docs/how-to/{install-cli,check-in-ci}.md',
    rewrite: (text) => withDownloadVersion(text, version()),
  },
  { files: 'deploy/policies/admitted-pod.md', rewrite: withAdmittedPod },
  {
    files: '{README.md,docs/*/*.md,deploy/**/*.{yaml,md}}',
    rewrite: (text) => withImageTags(text, version()),
  },
  { files: '{README.md,docs/*/*.md}', rewrite: (text) => withCurrentQuotes(text, SECTIONS) },
  { files: 'docs/reference/annotations.md', rewrite: withAnnotationTables },
  { files: 'docs/reference/commands.md', rewrite: withCommands },
  { files: 'docs/reference/configuration.md', rewrite: withGeneratedParts },
  { files: 'docs/reference/events.md', rewrite: withEventTables },
  { files: 'docs/reference/metrics.md', rewrite: withMetricsTable },
  { files: 'docs/reference/setup.md', rewrite: withSetupKeys },
  // No line of it is written by hand, but reviewers should see its diff.
  { files: 'test/messages.md', rewrite: () => messagesPage(SECTIONS) },
  { files: '.gitattributes', rewrite: gitAttributes },
  { files: PROMISED_NAMES, rewrite: withNewNames },
];

/** GitHub folds these files in a pull request, so that a reviewer reads their sources. The golden files are there to be read. */
function gitAttributes(): string {
  const paths = WHOLE_FILES.map(({ files }) => files);
  const lines = paths.sort().map((path) => `/${path} linguist-generated\n`);
  return `# Written by make generate, from tools/generate/generators.ts.\n${lines.join('')}`;
}
