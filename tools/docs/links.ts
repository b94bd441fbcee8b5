import { existsSync, readFileSync } from 'node:fs';
import GithubSlugger from 'github-slugger';

/** A page's relative links, as they are written. */
export function linksOf(page: string): string[] {
  const prose = page.replace(/^```[\s\S]*?^```$/gm, '').replace(/`[^`\n]*`/g, '');
  const targets = [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = '']) => target);
  return targets.filter((target) => !/^(?:[a-z]+:|\/\/)/.test(target));
}

/** The anchors that a page has on GitHub and GitLab: those of its headings, and those that it declares in HTML. */
export function anchorsOf(page: string): string[] {
  const slugger = new GithubSlugger();
  const prose = page.replace(/^```[\s\S]*?^```$/gm, '');
  const declared = [...prose.matchAll(/<a id="([\w-]+)">/g)].map(([, id = '']) => id);
  const headings = [...prose.matchAll(/^#{1,6} (.+)$/gm)].map(([, heading = '']) =>
    // An anchor is made from the heading's visible text, without the targets of its links.
    slugger.slug(heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').trim()),
  );
  return [...headings, ...declared];
}

/** Why a link is broken. Undefined if it is not. */
export function deadLink(pageUrl: URL, link: string): string | undefined {
  const [path = '', anchor] = link.split('#', 2);
  const target = path === '' ? pageUrl : new URL(path, pageUrl);
  if (!existsSync(target)) return `${link}: there is no such file`;
  if (anchor === undefined || !target.pathname.endsWith('.md')) return undefined;
  const known = anchorsOf(readFileSync(target, 'utf8'));
  return known.includes(anchor) ? undefined : `${link}: there is no such heading`;
}
