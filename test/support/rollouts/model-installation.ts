/** What the admission policy adds to new pods, and whether that works. */

export interface Injected {
  readonly image: string;
  readonly address: string;
}

const WORKING: Injected = { image: 'registry.test/init:1', address: 'https://vault.test' };

export class ModelInstallation {
  current = WORKING;
  /** The pods' address in the leader's own release. Without it, the leader compares none. */
  leadersAddress: string | undefined = WORKING.address;
  /** The address at which Vault answers. */
  vaultAddress = WORKING.address;
  /** Whether Vault has the key with which the API server signs the tokens of new pods. */
  trustsTokens = true;
  /** The images that the registry has. */
  readonly images = new Set([WORKING.image]);
  /** A webhook that changes the image of each new pod. */
  rewrite = (image: string) => image;

  upgrade(settings: Partial<Injected>): void {
    this.current = { ...this.current, ...settings };
  }

  rollBack(): void {
    this.current = WORKING;
  }

  inject(): Injected {
    return { ...this.current, image: this.rewrite(this.current.image) };
  }

  canPull({ image }: Injected): boolean {
    return this.images.has(image);
  }

  works(injected = this.inject()): boolean {
    return this.trustsTokens && this.canPull(injected) && injected.address === this.vaultAddress;
  }
}
