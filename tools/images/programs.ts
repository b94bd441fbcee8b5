/** An image: its target in the Dockerfile, and its content besides the runtime. */
export interface ImageOfProgram {
  /** The image's name, which is also its command. */
  readonly name: string;
  readonly target: string;
  /** The bundles in dist/, without `.mjs`. The first one is the program. */
  readonly bundles: readonly [string, ...string[]];
}

/** Every image that is built. */
export const IMAGES: readonly ImageOfProgram[] = [
  {
    name: 'kubernetes-vault',
    target: 'controller',
    bundles: ['kubernetes-vault', 'kubernetes-vault.page', 'kubernetes-vault-writer'],
  },
  { name: 'kubernetes-vault-init', target: 'init', bundles: ['kubernetes-vault-init'] },
  {
    name: 'kubernetes-vault-sample-app',
    target: 'sample-app',
    bundles: ['kubernetes-vault-sample-app'],
  },
];
