import { deadLink } from '../docs/links.ts';
import type { LinkedFiles } from './linked-files.ts';

// These are the parts of markdown-it that are used here. Its own types come only with the generator.
interface Token {
  readonly type: string;
  readonly children: readonly Token[] | null;
  attrGet(name: string): string | null;
  attrSet(name: string, value: string): void;
}

export interface Source {
  /** The page's path in the repository, but index.md for the README. */
  readonly relativePath: string;
}

export interface Markdown {
  readonly core: {
    readonly ruler: {
      push(name: string, rule: (state: { tokens: Token[]; env: Partial<Source> }) => void): void;
    };
  };
  readonly renderer: { render(...input: unknown[]): string };
  render(text: string, source: Source): string;
}

/** Changes the HTML of each page. */
export function afterRendering({ renderer }: Markdown, change: (html: string) => string): void {
  const render = renderer.render.bind(renderer);
  renderer.render = (...input) => change(render(...input));
}

/** Makes pages that were written for the repository work on the site. A dead link fails the build. */
export function readLikeGitHub(markdown: Markdown, root: URL, files: LinkedFiles): void {
  const home = new URL('README.md', root);

  function relink(link: Token, path: string): void {
    const href = link.attrGet('href') ?? '';
    if (/^[a-z]+:/.test(href)) return;
    const page = path === 'index.md' ? home : new URL(path, root);
    const problem = deadLink(page, href);
    if (problem !== undefined) throw new Error(`${path} has a dead link to ${problem}`);
    const target = new URL(href, page);
    if (target.pathname === home.pathname) {
      link.attrSet('href', `/${target.hash}`);
    } else if (!target.pathname.endsWith('.md')) {
      link.attrSet('href', files.add(target));
    }
  }

  markdown.core.ruler.push('like-github', ({ tokens, env: { relativePath } }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      // Vue would evaluate the {{ }} of a template.
      if (token.type === 'code_inline') token.attrSet('v-pre', '');
      if (token.type === 'link_open' && relativePath !== undefined) relink(token, relativePath);
    }
  });
}
