import { readFileSync } from 'node:fs';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import type { Built } from './build-all.ts';
import type { Layer } from './engine/archive.ts';

/** The engines' default levels. */
const LEVELS = { gzip: 6, zstd: 3 } as const;

/** The size of a layer, uncompressed and in both compressions. */
export interface PulledSize {
  readonly bytes: number;
  readonly gzip: number;
  readonly zstd: number;
}

function pulledSize({ file, bytes }: Layer): PulledSize {
  const content = readFileSync(file);
  const params = { [constants.ZSTD_c_compressionLevel]: LEVELS.zstd };
  return {
    bytes,
    gzip: gzipSync(content, { level: LEVELS.gzip }).length,
    zstd: zstdCompressSync(content, { params }).length,
  };
}

/** An image, and the sizes of its layers, the lowest first. */
export interface MeasuredImage {
  readonly name: string;
  readonly archive: string;
  readonly layers: readonly PulledSize[];
}

/** Measures the layers of images. Layers are named after their content, so shared ones are measured once. */
export function measured(images: readonly Built[]): MeasuredImage[] {
  const known = new Map<string, PulledSize>();
  const sizeOf = (layer: Layer) => {
    const size = known.get(layer.name) ?? pulledSize(layer);
    known.set(layer.name, size);
    return size;
  };
  return images.map(({ name, archive, layers }) => ({ name, archive, layers: layers.map(sizeOf) }));
}

/** A table for a terminal: the shared layer, and the size of each image's own. */
export function sizesTable(images: readonly MeasuredImage[]): string {
  const [shared] = images.flatMap(({ layers }) => layers.slice(0, 1));
  const rows = images.map(({ name, layers }) => row(name, sum(layers.slice(1))));
  const head = ['', 'uncompressed', 'gzip', 'zstd'];
  const all = [head, ...(shared ? [row('the shared layer', shared)] : []), ...rows];
  const lines = all.map(([first = '', ...cells]) =>
    [first.padEnd(28), ...cells.map((cell) => cell.padStart(13))].join(''),
  );
  return [...lines, '', ...images.map(({ archive }) => archive)].join('\n');
}

function sum(layers: readonly PulledSize[]): PulledSize {
  const of = (size: keyof PulledSize) => layers.reduce((total, layer) => total + layer[size], 0);
  return { bytes: of('bytes'), gzip: of('gzip'), zstd: of('zstd') };
}

function row(name: string, { bytes, gzip, zstd }: PulledSize): string[] {
  return [name, ...[bytes, gzip, zstd].map(megabytes)];
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(bytes < 1e7 ? 3 : 1)} MB`;
}
