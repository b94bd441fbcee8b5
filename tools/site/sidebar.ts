import { posix } from 'node:path';

interface Link {
  readonly text: string;
  readonly link: string;
}

export interface Section {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: Link[];
}

/** Turns the headings and lists of docs/README.md into the site's navigation, so that the contents are written once. */
export function sidebarOf(contents: string): Section[] {
  const [, ...sections] = contents.split(/^## /m);
  return sections.map((section, at) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: at > 0,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\.md\)/gm)].map(([, text = '', page]) => ({
      text,
      link: posix.join('/docs', page ?? ''),
    })),
  }));
}

export function isInSidebar(sidebar: readonly Section[], page: string): boolean {
  return sidebar.some(({ items }) => items.some(({ link }) => `${link}.md` === `/${page}`));
}
