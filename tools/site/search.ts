/** The site's search: what the index has, and how the results are ranked. */
import { type SampleEvent, sampleEvents } from './event-sections.ts';
import type { Markdown, Source } from './markdown.ts';
import { processTerm, tokenize } from './search-terms.ts';

/** The search leaves out the notes for contributors and the changelog, which would crowd out the manual. */
const MANUAL = /^docs\/(start|how-to|reference|explanation)\/|^deploy\/examples\/README\.md$/;

/** The theme's search box accepts 64 characters, which would cut a pasted Event off before its message. */
export const ACCEPT_LONG_QUERIES: string = `addEventListener('focusin', ({ target }) => target.id === 'localsearch-input' && target.removeAttribute('maxlength'))`;

/** A heading and its text, as VitePress adds them to the index. */
interface Section {
  /** Its address on the site. */
  readonly id: string;
  readonly title: string;
  /** The headings above it. */
  readonly titles: readonly string[];
  readonly text: string;
}

/** The path by which a message would name the section. */
function pathOf({ id, titles }: Section): string {
  const [, page, anchor] = /.*\/(docs\/.+)\.html(#.*)/.exec(id) ?? [];
  return page === undefined ? '' : `${page}.md${titles.length === 0 ? '' : anchor}`;
}

function fieldOf(section: Section, field: string, events: readonly SampleEvent[]): unknown {
  const path = pathOf(section);
  const own = events.filter((event) => event.section === path);
  if (field === 'path') return path;
  if (field === 'reasons') return own.map(({ reason }) => reason).join(' ');
  if (field === 'events') return own.map(({ message }) => message).join('\n');
  return section[field as keyof Section];
}

/** VitePress sends these functions to the browser as text, so they use nothing from outside. */
const searchOptions = {
  // A section needn't have every word. MiniSearch multiplies its score by the number of words that it has.
  combineWith: 'OR',
  boost: { title: 4, text: 2, titles: 1, reasons: 8, path: 40, events: 10 },
  prefix: (term: string): boolean => /^\S{3,}$/.test(term),
  fuzzy: (term: string): number => (/^[a-z]{5,}$/.test(term) ? 0.25 : 0),
  weights: { prefix: 0.2, fuzzy: 0.1 },
  // The top of a page ranks above its sections.
  boostDocument: (_id: string, _term: string, { titles }: Section): number =>
    titles.length === 0 ? 2 : 1,
};

export function searchOf(root: URL) {
  const events = sampleEvents(root);
  return {
    provider: 'local',
    options: {
      detailedView: true,
      miniSearch: {
        options: {
          fields: Object.keys(searchOptions.boost),
          // Only the build calls this one.
          extractField: (section: Section, field: string) => fieldOf(section, field, events),
          tokenize,
          processTerm,
        },
        searchOptions,
      },
      _render: (text: string, source: Source, markdown: Markdown): string =>
        MANUAL.test(source.relativePath) ? markdown.render(text, source) : '',
    },
  };
}
