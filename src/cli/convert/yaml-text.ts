import { Document, isScalar, visit } from 'yaml';
import { plainValue } from '../common/manifests/yaml/kubectl-values.ts';
import { escapeUnprintable, UNPRINTABLE } from '../common/manifests/yaml/write.ts';

/** Helm reads YAML 1.1 with quirks of its own, so whatever it wouldn't take for the same text gets quotes. */
export function yamlOf(values: object): string {
  const document = new Document(values, { aliasDuplicateObjects: false, compat: 'yaml-1.1' });
  visit(document, {
    Seq(_, list) {
      list.flow = list.items.every(isScalar) && String(list).length < 80;
    },
    Scalar(_, scalar) {
      const { value } = scalar;
      if (typeof value !== 'string') return;
      if (value.search(UNPRINTABLE) >= 0 || /^\s|\r/.test(value)) scalar.type = 'QUOTE_DOUBLE';
      else if (plainValue(value) !== value || value === '<<') scalar.type = 'QUOTE_SINGLE';
    },
  });
  const style = {
    lineWidth: 0,
    singleQuote: true,
    flowCollectionPadding: false,
    doubleQuotedAsJSON: true,
  };
  return escapeUnprintable(document.toString(style));
}
