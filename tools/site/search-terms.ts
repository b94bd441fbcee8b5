/** Turns pages and queries into terms. VitePress sends these functions to the browser as text, so they use nothing from outside. */

/**
 * Besides words, these are terms:
 * - a page's path, as a message prints it.
 * - a name with several parts, such as skip-helm, healing.enabled or Init:0/1, because its words occur on most pages.
 * - any four words in a row of an Event. Most of them remain when the Event has other names, and a short query has none.
 *   They begin with a quotation mark, so that no word matches them as a prefix.
 *
 * A query has no `field`.
 */
export const tokenize = (text: string, field?: string): string[] => {
  const path = /\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g;
  const paths = text.match(path) ?? [];
  if (field === 'path') return paths;

  const rest = text.replace(path, ' ').replace(/&\w+;|['’](?:s|t)\b/g, ' ');
  const pieces = rest.match(/\w(?:\S*\w)?/g) ?? [];
  const phrases = pieces.slice(3).map((_, at) => `"${pieces.slice(at, at + 4).join(' ')}"`);
  if (field === 'events') return phrases;

  const words = rest.match(/[\p{L}\p{N}]+/gu) ?? [];
  const names = [
    ...(rest.match(/\b(?!kubernetes-vault\b)[a-z]+(?:-\w+)+/gi) ?? []),
    ...(rest.match(/\bInit:[\w/]+|\b[a-z]\w+(?:[._][a-z]\w+)+/gi) ?? []),
  ];
  return field === undefined ? [...paths, ...names, ...words, ...phrases] : [...names, ...words];
};

/** Drops the words that mean nothing alone, and gives one term to the forms of a word and to its synonyms. */
export const processTerm = (term: string, field?: string): string[] => {
  const word = term.toLowerCase();
  if (/[^a-z]/.test(word)) return [word];

  const filler = `a am an and are as at be been by can could did do does doesn don for from had has have how i if in into is isn it its
    me my of on or our should so than that the their them then there these they this to was we were what when where which why
    will with won would you your`;
  if (filler.split(/\s+/).includes(word)) return [];

  const stemOf = (one: string): string =>
    one
      .replace(/(?<=...)(?:ies|(?<![su])s)$/, '')
      .replace(/(?<=...)(?:ied|ing|ed)$|(?<=...[st])ion$/, '')
      .replace(/(?<=...)[ey]$/, '')
      .replace(/(?<=..)([dglmnpt])\1$/, '$1');
  const synonyms = [
    'outage down downtime unavailable unreachable offline sealed',
    'multiple several second another many multi',
    'rotate rotation renew',
    'permission right privilege',
    'denied forbidden unauthorized',
    'authentication authenticate auth login',
    'disable off',
    'delete remove',
    'leak compromise stolen breach',
    'stale outdated',
    'stuck hang',
    'certificate cert',
    'configuration configure config',
    'environment env',
    'database db',
    'directory folder',
    'kubernetes kube',
  ];
  const stem = stemOf(word);
  const group = synonyms
    .map((line) => line.split(' '))
    .find((all) => all.map(stemOf).includes(stem));
  if (group === undefined) return [stem];
  const shared = stemOf(group[0] ?? '');
  // A page keeps its own word too, so that the first letters of that word find it.
  return field === undefined || shared === stem ? [shared] : [shared, stem];
};
