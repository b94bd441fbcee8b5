/** Serves each page of the manual also at the path that messages print, such as docs/how-to/rollouts.md. */
import { cpSync, globSync } from 'node:fs';
import { join } from 'node:path';

/** Runs before VitePress, whose router knows a page only by its `.html` address. */
export const AS_HTML_ADDRESS: string = String.raw`history.replaceState(history.state, '', location.href.replace(/\.md\/?(?=[?#]|$)/, '.html'))`;

/** A web server would send a file named `.md` as text. For that address, some try a directory, and others add `.html`. */
export function addPrintedPaths(site: string): void {
  for (const page of globSync('docs/**/*.html', { cwd: site })) {
    for (const ending of ['.md/index.html', '.md.html'])
      cpSync(join(site, page), join(site, page.replace(/\.html$/, ending)));
  }
}
