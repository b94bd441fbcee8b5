/** Checks the entries in the values of the chart vault-secrets, and the VaultSecrets that weren't rendered. An entry may be incomplete, because Helm and kustomize merge files. */
import { fields, isObject } from '../../../../shared/base/json.ts';
import { nearestName } from '../../../../shared/base/nearest-name.ts';
import { isVaultSecret, secretNameOf } from '../../model/vault-secrets.ts';
import { planEntries } from '../../model/writer-entries.ts';
import { type Finding, mistake, note, unchecked } from '../finding.ts';
import { MOVE_SHARED_WRITER } from '../rules/real-secrets.ts';
import { withOwnExample } from '../rules/rule.ts';
import { adviceOnField, SPEC_FIELDS } from '../vault-secret-schema.ts';
import { childOf, type Node } from './nodes.ts';
import { MAY_CHANGE } from './placeholders.ts';

const SOURCE_FIELDS = ['from', 'keys', 'binaryKeys'];
/** As in the chart's schema. */
export const ENTRY_FIELDS: readonly string[] = [...SPEC_FIELDS, 'namespaces'];

/** @param hasWriter whether the values are for that chart. A parent chart has them under the chart's name instead. */
export function entriesIn(node: Node, hasWriter: boolean): Finding[] {
  const object = fields(node.value);
  // A reference to the object, as in Flux's healthChecks, has no spec.
  if (isVaultSecret(object) && isObject(object['spec'])) {
    const subject = `the VaultSecret ${secretNameOf(object)}`;
    const errors = childrenOf(childOf(node, 'spec')).flatMap((field) =>
      errorsIn(field, subject, SPEC_FIELDS),
    );
    return errors.length > 0 ? errors : [unchecked(`${subject} was checked only for syntax`)];
  }
  const path = node.path.join('.');
  const isValue = (key: string) => path === `vault-secrets.${key}` || (hasWriter && path === key);
  if (isValue('shared') && node.value === true) return [note(MOVE_SHARED_WRITER)];
  if (!isValue('secrets')) return [];
  const entries = childrenOf(node).filter(({ value }) => isObject(value));
  // Another project's chart can have the same name.
  const isOurs = entries.flatMap(childrenOf).some((field) => {
    const meant = nearestName(keyOf(field), ENTRY_FIELDS) ?? '';
    return SOURCE_FIELDS.includes(meant) && (meant === 'from' || isObject(field.value));
  });
  if (!isOurs) return [];
  const errors = entries.flatMap((entry) =>
    childrenOf(entry).flatMap((field) =>
      errorsIn(field, `the entry ${keyOf(entry)}`, ENTRY_FIELDS),
    ),
  );
  return errors.length > 0
    ? errors
    : [unchecked(`the entries in ${path} were checked only for syntax`)];
}

const keyOf = ({ path }: Node): string => String(path.at(-1));
const childrenOf = (node: Node): Node[] =>
  (Array.isArray(node.value) ? [...node.value.keys()] : Object.keys(fields(node.value))).map(
    (step) => childOf(node, step),
  );

function errorsIn(field: Node, subject: string, known: readonly string[]): Finding[] {
  const name = keyOf(field);
  const error = (problem: string, node: Node) =>
    mistake('invalid-entry', `${subject}, ${problem}`, node.originAt());
  if (!known.includes(name))
    return [error(`the field ${name} is unknown: ${adviceOnField(name, known)}`, field)];
  if (!SOURCE_FIELDS.includes(name)) return [];
  return (typeof field.value === 'string' ? [field] : childrenOf(field)).flatMap((source) => {
    const { value } = source;
    if (typeof value !== 'string' || MAY_CHANGE.test(value)) return [];
    const alone = { [name]: name === 'from' ? [value] : { [keyOf(source)]: value } };
    const list = JSON.stringify([{ name: 'any', from: [], keys: {}, binaryKeys: {}, ...alone }]);
    return planEntries(list, 'any', 'any').flatMap(({ sources }) =>
      sources instanceof Error ? error(withOwnExample(sources.message, '.'), source) : [],
    );
  });
}
