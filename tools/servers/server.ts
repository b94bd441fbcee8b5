import type supply from '../supply.json';
import type { WheelName } from './wheel.ts';

/** An executable in a wheel. */
export interface WheelSource {
  readonly kind: 'wheel';
  readonly wheel: WheelName;
  /** The end of the executable's path in the wheel. */
  readonly member: string;
}

/** The executable of a package of conda-forge. */
export interface CondaSource {
  readonly kind: 'conda';
  /** The executable's entry in tools/supply.json. */
  readonly pin: keyof typeof supply.conda;
  /** The package's name, if it differs from that of the entry. */
  readonly package?: string;
  /** The executable's path in the package. */
  readonly member: string;
  /** Files in `lib` of the packages that it depends on, if the machine's own libraries won't do. */
  readonly libraries?: readonly string[];
}

/** A main package that a Go tools module requires. */
export interface GoSource {
  readonly kind: 'go';
  /** The tools module: a folder beside this file with go.mod and go.sum. */
  readonly folder: string;
  /** The file to use instead of go.mod, in that folder. Its go.sum has the same name. */
  readonly modfile?: string;
  readonly package: string;
  /** Go variables that the linker sets, as `import/path.name=value`. */
  readonly stamps?: readonly string[];
  readonly tags?: readonly string[];
  /** Without optimization, the build is faster and the program is slower. */
  readonly isUnoptimized?: boolean;
  readonly copy?: ModuleCopy;
  /** A folder of CRDs, from the folder of the main package. It is kept beside the program, as `crds`. */
  readonly crds?: string;
}

/** Builds in a changed copy of a module, because Go's overlays can't replace a file of the module cache. */
export interface ModuleCopy {
  readonly module: string;
  /** The new text of each file, by its path in the module. */
  readonly replaced: Readonly<Record<string, string>>;
  /** Files of the module that are kept beside the program. */
  readonly kept: readonly string[];
}

/** A program from a Debian package. apt chooses and verifies the version. */
export interface DebianSource {
  readonly kind: 'debian';
  readonly package: string;
  /** Another release of Debian than the machine's, such as `trixie`. An installed program is then not used. */
  readonly suite?: string;
  /** Whether the package only depends on the one with the program, whose name changes with its version. */
  readonly isMetapackage?: boolean;
  /** The program's path in the package. Without `libraries`, it can be a glob. */
  readonly member: string;
  /** Packages with libraries that the program needs and not every machine has. */
  readonly libraries?: readonly string[];
}

/** A program that the tests start. */
export interface Server {
  readonly name: string;
  readonly version: string;
  /** An environment variable with the path of an executable to use instead. */
  readonly env: string;
  /** The file's name in the cache. */
  readonly file: string;
  /** How long it takes to obtain on two cores with empty caches, for messages. */
  readonly takes: string;
  /** The free disk space that this needs, including caches of Go and pip. */
  readonly needsMegabytes: number;
  readonly source: WheelSource | CondaSource | GoSource | DebianSource;
}
