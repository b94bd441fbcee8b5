import { Failure } from '../servers/failure.ts';

/** The architectures of the images, with their different names. */
export interface Platform {
  /** As in `linux/amd64`, in image configurations and in Debian's package names. */
  readonly architecture: 'amd64' | 'arm64';
  /** As in Node's `process.arch`, and in the names of the packages with its binary. */
  readonly node: 'x64' | 'arm64';
}

export const PLATFORMS: readonly Platform[] = [
  { architecture: 'amd64', node: 'x64' },
  { architecture: 'arm64', node: 'arm64' },
];

/**
 * The platform with that name (`linux/arm64`), or by default that of a machine with this `process.arch`.
 * @throws Failure if there are no images for it
 */
export function platformOf(name: string | undefined, machine: string): Platform {
  const platform = PLATFORMS.find(({ architecture, node }) =>
    name ? name === `linux/${architecture}` : node === machine,
  );
  if (platform) return platform;
  const known = platformNames().join(' or ');
  throw new Failure(`there is no image for ${name || machine}: set PLATFORM to ${known}`);
}

/** The names of all platforms, as in PLATFORM. */
export function platformNames(): string[] {
  return PLATFORMS.map(({ architecture }) => `linux/${architecture}`);
}
