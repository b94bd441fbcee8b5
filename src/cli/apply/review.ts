/** What an upgrade of the release would lose. Only the keys of values are ever shown, because a value may be a secret. */
import { isDeepStrictEqual } from 'node:util';
import { type Fields, isObject } from '../../shared/base/json.ts';
import { DECIDED_VALUES, decisionOn } from '../common/configure/decided-values.ts';
import type { Installation } from '../common/configure/installation.ts';
import type { Objection } from '../common/configure/refusal.ts';
import type { Situation } from '../common/configure/situation.ts';
import { valueAt } from '../common/configure/values-files.ts';
import { type Release, type Revision, versionOf } from './release.ts';
import type { Rendering } from './rendering.ts';

type Key = readonly string[];

/** Helm merges mappings, and replaces every other value as a whole. */
function keysIn(values: Fields, parent: Key = []): Key[] {
  return Object.entries(values).flatMap(([name, value]) =>
    isObject(value) ? keysIn(value, [...parent, name]) : [[...parent, name]],
  );
}

function changed(values: Fields, next: Fields): Key[] {
  return keysIn(values).filter(
    (key) => !isDeepStrictEqual(valueAt(values, key), valueAt(next, key)),
  );
}

export function changedKeys(before: Fields, after: Fields): string[] {
  return [
    ...new Set([...changed(before, after), ...changed(after, before)].map((key) => key.join('.'))),
  ];
}

/**
 * A value that no file in this directory explains was given with --set, or in another directory.
 * @param next the values that the upgrade would have, and the chart's own
 */
export function droppedValues(
  situation: Situation,
  current: Revision,
  { values: next, defaults }: Pick<Rendering, 'values' | 'defaults'>,
): Objection[] {
  const { files } = situation;
  const isOwn = (key: Key) => valueAt(files.own?.values, key) !== undefined;
  const isDecided = (name: string) => {
    const decided = DECIDED_VALUES.find(({ key }) => `${name}.`.startsWith(`${key}.`));
    if (decided?.rule !== 'if-given') return decided !== undefined;
    // The values of a first installation that has failed are in no file, and this run may be their correction.
    return (
      decisionOn(situation, decided.key) !== undefined || (!current.hasWorked && !files.generated)
    );
  };
  const isExplained = (key: Key) => {
    const [had, will] = [valueAt(current.values, key), valueAt(next, key)];
    return (
      isDecided(key.join('.')) ||
      (isOwn(key) && will !== undefined) ||
      isDeepStrictEqual(had, valueAt(files.generated?.values, key)) ||
      (will === undefined && isDeepStrictEqual(had, valueAt(defaults, key))) ||
      (will !== undefined && isDeepStrictEqual(will, valueAt(files.legacy?.values, key)))
    );
  };
  const dropped = changed(current.values, next).filter((key) => !isExplained(key));
  if (dropped.length === 0) return [];
  const lines = [
    'This run would drop or replace these values of the Helm release, which Helm does not find in values.own.yaml in this directory:',
    ...dropped.map((key) => `  ${key.join('.')}`),
    ...(dropped.some(isOwn)
      ? ['Your Helm reads only the first document of that file. Join the documents into one.']
      : [
          'They were given with --set or in another directory, or have been deleted from that file. To keep them, copy them there from:',
          current.showValues,
        ]),
  ];
  return [{ risk: 'values', lines }];
}

/** Helm would take the running objects over as a first installation, without the values that they were made with. */
export function lostValues({ name, isLost }: Release): Objection[] {
  const lines = [
    `The controllers belong to the Helm release ${name}, but Helm has no record of it. This run would drop any value that was given with --set.`,
    'If the release was installed with another HELM_DRIVER, set that variable as it was then.',
  ];
  return isLost ? [{ risk: 'values', lines }] : [];
}

/** A colleague with an older CLI who adds a grant would otherwise downgrade the controllers. */
export function downgrade(current: Revision, version: string): Objection[] {
  const installed = versionOf(current) ?? '';
  if (!current.hasWorked || !isNewer(installed, version)) return [];
  const lines = [
    `The cluster runs kubernetes-vault ${installed}, and this command would downgrade it to its own version, ${version}.`,
    `Install the CLI in version ${installed} (docs/how-to/install-cli.md).`,
  ];
  return [{ risk: 'version', lines }];
}

/** An upgrade is tested only from the last major version, and the changelog has only those steps. */
export function skippedVersion(
  installation: Installation | undefined,
  version: string,
): Objection[] {
  const installed = installation?.deployment.metadata?.labels?.['app.kubernetes.io/version'];
  const next = Number.parseInt(installed ?? '', 10) + 1;
  if (!(next < Number.parseInt(version, 10))) return [];
  const lines = [
    `The cluster runs kubernetes-vault ${installed}, and an upgrade to ${version} would skip a major version.`,
    `Upgrade to ${next}.0.0 first, with that version's CLI and changelog. The section for ${next}.0.0 in CHANGELOG.md says how to get them.`,
  ];
  return [{ risk: 'version', lines }];
}

/** A release is newer than its own pre-releases, such as 2.0.0-rc.1. */
function isNewer(one: string, other: string): boolean {
  const sortable = (version: string) => version.replace(/\+.*/, '').replace(/^([\d.]+)$/, '$1-zz');
  return sortable(one).localeCompare(sortable(other), 'en', { numeric: true }) > 0;
}
