// biome-ignore lint/style/noDefaultExport: VitePress looks for it here.
export { site as default } from '../site.ts';
