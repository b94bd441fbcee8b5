/** Checks the entries in the values of the chart vault-secrets. An entry may be incomplete, because Helm merges files. */
import { fields, isObject } from '../../../../shared/base/json.ts';
import { nearestName } from '../../../../shared/base/nearest-name.ts';
import { planEntries } from '../../model/writer-entries.ts';
import { type Finding, mistake, unchecked } from '../finding.ts';
import { withOwnExample } from '../rules/rule.ts';
import { childOf, type Node } from './nodes.ts';
import { MAY_CHANGE } from './placeholders.ts';

const SOURCE_FIELDS = ['from', 'keys', 'binaryKeys'];
/** As in the chart's schema. */
export const ENTRY_FIELDS: readonly string[] = [
  ...SOURCE_FIELDS,
  ...'constants name namespaces type labels annotations valuesLike takeOver'.split(' '),
];

/** @param hasWriter whether the values are for that chart. A parent chart has them under the chart's name instead. */
export function entriesIn(node: Node, hasWriter: boolean): Finding[] {
  const path = node.path.join('.');
  if (!(path === 'vault-secrets.secrets' || (hasWriter && path === 'secrets'))) return [];
  const entries = childrenOf(node).filter(({ value }) => isObject(value));
  // Another project's chart can have the same name.
  const isOurs = entries.flatMap(childrenOf).some((field) => {
    const meant = nearestName(keyOf(field), ENTRY_FIELDS) ?? '';
    return SOURCE_FIELDS.includes(meant) && (meant === 'from' || isObject(field.value));
  });
  if (!isOurs) return [];
  const errors = entries.flatMap(childrenOf).flatMap(errorsIn);
  return errors.length > 0
    ? errors
    : [unchecked(`the entries in ${path} were checked only for syntax`)];
}

const keyOf = ({ path }: Node): string => String(path.at(-1));
const childrenOf = (node: Node): Node[] =>
  (Array.isArray(node.value) ? [...node.value.keys()] : Object.keys(fields(node.value))).map(
    (step) => childOf(node, step),
  );

function errorsIn(field: Node): Finding[] {
  const name = keyOf(field);
  const error = (problem: string, node: Node) =>
    mistake('invalid-entry', `the entry ${field.path.at(-2)}, ${problem}`, node.originAt());
  if (!ENTRY_FIELDS.includes(name)) {
    const nearest = nearestName(name, ENTRY_FIELDS);
    const advice = nearest ? `the nearest name is ${nearest}` : `use ${ENTRY_FIELDS.join(', ')}`;
    return [error(`the field ${name} is unknown: ${advice}`, field)];
  }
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
