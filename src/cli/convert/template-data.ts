/** What each operator gives to a template. */
import type { Extracted, Fetched } from './external-sources.ts';
import type { KvSecret } from './kv-secret.ts';
import { UnconvertibleError } from './objects.ts';
import type { Data } from './template.ts';

/** ESO's dot has every fetched key, as text. */
export function dataOfEso({ extracted, keys }: Fetched): Data {
  const mayHave = (key: string) => (one: Extracted) => key.startsWith(one.prefix);
  return {
    isText: true,
    fields: (accessed) => accessed,
    expression(used) {
      const named = [...keys].filter(([key]) => used?.has(key) ?? true);
      const others = used && [...used].filter((key) => !keys.has(key));
      const maps = extracted
        .filter((one) => others?.some((key) => mayHave(key)(one)) ?? true)
        .map(({ expression }) => expression);
      const [only, ...more] = new Set(named.map(([, { namesakeIn }]) => namesakeIn));
      if (others?.length === 0 && only && more.length === 0) return `textFields ${only}`;
      const pairs = named.map(([key, { expression }]) => `"${key}" ${expression()}`);
      if (pairs.length > 0) maps.push(`(${call('dict', pairs)})`);
      if (maps.length > 0) return call('textFields', maps);
      throw new UnconvertibleError('has a template that uses a key which it does not fetch');
    },
    line(key, mayBeAbsent) {
      const [only, other] = extracted.filter(mayHave(key));
      return keys.get(key)?.source ?? (other || mayBeAbsent ? undefined : only?.field(key));
    },
  };
}

/** Several arguments get a line each. */
function call(name: string, args: readonly string[]): string {
  const lines = [name, ...args];
  return args.length > 1 ? lines.join('\n').replaceAll('\n', '\n  ') : lines.join(' ');
}

/**
 * VSO's dot has the secret's fields in `Secrets`, and its metadata in `Metadata`. They keep their types, so no line can
 * stand for a template: Go prints an object as `map[a:b]`, and a line as JSON.
 */
export function dataOfVso(secret: KvSecret): Data {
  const isVersioned = secret.kvVersion === 2;
  return {
    isText: false,
    fields([first, ...rest]) {
      if (first === 'Secrets') return ['Data', ...(isVersioned ? ['data'] : []), ...rest];
      if (first === 'Metadata' && isVersioned) return ['Data', 'metadata', ...rest];
      throw new UnconvertibleError(
        "has a template that uses more than the secret's fields and metadata",
      );
    },
    expression: () => secret.call,
  };
}
