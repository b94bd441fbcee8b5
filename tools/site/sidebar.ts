export interface SidebarItem {
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items?: SidebarItem[];
}

/** Turns the headings and lists of docs/README.md into the site's navigation, so that the contents are written once. */
export function sidebarOf(contents: string): SidebarItem[] {
  const parts: SidebarItem[] = [];
  let list = parts;
  for (const line of contents.split('\n')) {
    const [, hashes, heading] = /^(#{2,3}) (.+)/.exec(line) ?? [];
    const [, text, page] = /^- \[(.+?)\]\((.+?)\.md\)/.exec(line) ?? [];
    if (heading !== undefined) {
      const isPart = hashes === '##';
      list = [];
      const group = { text: heading, collapsed: !isPart, items: list };
      (isPart ? parts : parts.at(-1)?.items)?.push(group);
    } else if (text !== undefined) {
      list.push({ text, link: `/docs/${page}` });
    }
  }
  return parts;
}
