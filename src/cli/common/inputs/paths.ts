import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { KUSTOMIZATION_FILES } from './kustomize.ts';

export const isWithin = (folder: string, path: string): boolean =>
  relative(folder, path).split(sep)[0] !== '..';

/** The path as the report shows it. */
export const shown = (path: string): string =>
  isWithin(process.cwd(), path) ? relative(process.cwd(), path) || '.' : path;

export const has = (folder: string, name: string): boolean => existsSync(join(folder, name));
export const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();
/** False for a pipe or a device, which can't be read twice, or may never end. */
export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();
export const hasChart = (folder: string): boolean => has(folder, 'Chart.yaml');
export const isKustomization = (folder: string): boolean =>
  KUSTOMIZATION_FILES.some((file) => has(folder, file));
export const isKustomizationFile = (path: string): boolean =>
  KUSTOMIZATION_FILES.includes(basename(path));
/** A kustomization's own file stands for its directory. */
export const folderOf = (path: string): string =>
  isKustomizationFile(path) ? dirname(path) : path;
