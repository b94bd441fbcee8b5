import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** This file beside the bundles lists the packages in each of them, written by tools/build.ts. */
export const PACKAGES_FILE = 'packages.json';

/** The folders of the npm packages in these bundles, such as `node_modules/yaml`. */
export function bundledPackages(checkout: string, bundles: readonly string[]): string[] {
  const text = readFileSync(join(checkout, 'dist', PACKAGES_FILE), 'utf8');
  const packages = JSON.parse(text) as Record<string, string[]>;
  const all = bundles.flatMap((bundle) => {
    const folders = packages[bundle];
    if (folders === undefined) throw new Error(`dist/${PACKAGES_FILE} does not list ${bundle}`);
    return folders;
  });
  return [...new Set(all)].sort();
}

/** The licences of these packages, each under the package's name. */
export function licencesOf(checkout: string, folders: readonly string[]): string {
  const texts = folders.map((folder) => {
    const read = (name: string) => readFileSync(join(checkout, folder, name), 'utf8');
    const file = readdirSync(join(checkout, folder)).find((name) => /^licen[cs]e/i.test(name));
    const { license, author } = JSON.parse(read('package.json'));
    const text = file === undefined ? `${license}, by ${author}\n` : read(file);
    return `==== ${folder.replace(/^.*node_modules\//, '')}\n\n${text}`;
  });
  return texts.join('\n');
}

/** The part of esbuild's metafile that shows which files are in a bundle. */
export interface Metafile {
  readonly outputs: Readonly<
    Record<
      string,
      { readonly inputs: Readonly<Record<string, { readonly bytesInOutput: number }>> }
    >
  >;
}

/** The folders of the packages that have at least one byte in the bundle. */
export function packagesOf({ outputs }: Metafile): string[] {
  const inputs = Object.values(outputs).flatMap((output) => Object.entries(output.inputs));
  const folders = inputs
    .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
    .map(([path]) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0])
    .filter((folder) => folder !== undefined);
  return [...new Set(folders)].sort();
}
