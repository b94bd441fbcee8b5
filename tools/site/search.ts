/** The site's search. VitePress sends the functions in `miniSearch` to the browser as text, so they use nothing from outside. */
import type { Markdown, Source } from './markdown.ts';

/** The search leaves out the notes for contributors and the changelog, which would crowd out the manual. */
const MANUAL = /^docs\/(start|how-to|reference|explanation)\/|^deploy\/examples\/README\.md$/;

/**
 * A page's path is one term. An annotation such as vault-on-change, and a pod's status such as Init:0/1, are terms
 * besides their words, because those occur on most pages.
 */
const tokenize = (text: string): string[] => {
  const path = /\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g;
  const rest = text.replace(path, ' ');
  return [
    ...(text.match(path) ?? []),
    ...rest.split(/[\s\p{P}]+/u),
    ...(rest.match(/vault(?:-\w+)+|Init:\S+/g) ?? []),
  ];
};

/** Ranks the top of a page above its sections. */
const boostDocument = (_id: string, _term: string, { titles }: { titles: string[] }): number =>
  titles.length === 0 ? 3 : 1;

/** Gives each section the path by which a message would name it. */
function withPaths(html: string, page: string): string {
  return html.replace(
    /<h(\d) id="([^"]+)".*?<\/h\1>/g,
    (heading, level, anchor) => `${heading} ${page}${level === '1' ? '' : `#${anchor}`} `,
  );
}

export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    miniSearch: { options: { tokenize }, searchOptions: { combineWith: 'AND', boostDocument } },
    _render: (text: string, source: Source, markdown: Markdown): string =>
      MANUAL.test(source.relativePath)
        ? withPaths(markdown.render(text, source), source.relativePath)
        : '',
  },
};
