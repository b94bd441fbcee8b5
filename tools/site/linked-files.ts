import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * The manifests and folders that pages link to. The site has a copy of each as plain text, which a browser shows
 * instead of downloading it. So the site needs no address of a repository, and always matches its own version.
 */
export class LinkedFiles {
  readonly #root: string;
  readonly #paths = new Set<string>();

  constructor(root: URL) {
    this.#root = fileURLToPath(root);
  }

  /** Returns the copy's address on the site. */
  add(file: URL): string {
    const path = relative(this.#root, fileURLToPath(file));
    this.#paths.add(path);
    return `/${path}.txt`;
  }

  writeTo(site: string): void {
    for (const path of this.#paths) {
      const copy = join(site, `${path}.txt`);
      mkdirSync(dirname(copy), { recursive: true });
      // Many web servers send no charset. A browser then needs the byte-order mark to read UTF-8.
      writeFileSync(copy, `\ufeff${this.#textOf(path)}`);
    }
  }

  /** A folder's text is that of all its files, each below its name. */
  #textOf(path: string): string {
    const whole = join(this.#root, path);
    if (statSync(whole).isFile()) return readFileSync(whole, 'utf8');
    return globSync(`${path}/**/*.*`, { cwd: this.#root })
      .toSorted()
      .map((file) => `# ==== ${file} ====\n${this.#textOf(file)}`)
      .join('\n');
  }
}
