import { ExpansionLimit } from '../../shared/base/expansion-limit.ts';
import { fields } from '../../shared/base/json.ts';
import type { StringMap } from '../../shared/wire/kubernetes.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { type Content, contentOf, isCiphertext } from './unusable.ts';

type Contents = ReadonlyMap<string, Content>;

/** What a variable counts for the limit, beside its name and value. */
const BYTES_PER_VARIABLE = 64;

/** The ConfigMaps and Secrets from which a container's variables copy. Each is decoded once, however many refer to it. */
export class ObjectData {
  readonly #objects: ReadonlyMap<string, ManifestObject>;
  readonly #decoded = new Map<ManifestObject, Contents>();
  readonly #hasHiddenName: boolean;
  readonly #limit = new ExpansionLimit();

  constructor(objects: readonly ManifestObject[]) {
    this.#objects = new Map(objects.map((one) => [`${one.kind}/${one.metadata?.name}`, one]));
    // By default, SOPS encrypts every value in a file, even an object's name.
    this.#hasHiddenName = objects.some(({ metadata }) => isCiphertext(String(metadata?.name)));
  }

  contentsOf(kind: string, name: string): Contents | undefined {
    const object = this.#objects.get(`${kind}/${name}`);
    if (object === undefined) return undefined;
    return this.#decoded.getOrInsertComputed(object, () => decode(object));
  }

  /** Says why `contentsOf` has found nothing. */
  lacks(kind: string, which: string): string {
    const writer = kind === 'Secret' ? ' or a VaultSecret or writer for it' : '';
    return `the input does not contain the ${kind} ${which}${writer}${this.#hasHiddenName ? ', unless SOPS has encrypted its name' : ''}`;
  }

  /** @throws InputError */
  countCopy(name: string, content: Content): void {
    const length = 'value' in content ? content.value.length : 0;
    if (this.#limit.allows(BYTES_PER_VARIABLE + name.length + length)) return;
    throw new InputError(
      `the container's variables copy more than ${this.#limit.text} from ConfigMaps and Secrets: use fewer or smaller ones`,
    );
  }
}

function decode(object: ManifestObject): Contents {
  const entries = (field: string, encoding: 'base64' | 'utf8') =>
    Object.entries(fields(object[field]) as StringMap).map(
      ([key, value]) => [key, contentOf(String(value ?? ''), encoding)] as const,
    );
  const data = entries('data', object.kind === 'Secret' ? 'base64' : 'utf8');
  return new Map([...data, ...entries('stringData', 'utf8')]);
}
