/**
 * Gives the objects in a user's file their types, by looking at the lists and mappings that we read. Any field may be
 * missing or null, as `env:` is in many charts. Scalars are not checked, because the API server judges those later. So a
 * name may be a number: pass it through `text` before you call a method of it.
 */
import { isDeepStrictEqual } from 'node:util';
import { elements, type Fields, isObject, isPresent, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type {
  Container,
  KubeObject,
  LabelSelector,
  Namespace,
  NetworkPolicy,
  NetworkPolicyPeer,
  Pod,
  Service,
} from '../../../shared/wire/kubernetes.ts';
import { InputError } from './input-error.ts';

/** An object in a user's file. Nothing in it is checked yet, but `?.` can read its metadata whatever that is. */
export type ManifestObject = KubeObject & Fields;

/** `{ a: [{}] }` is a mapping whose field `a` is a list of mappings. `[]` is a list of scalars. */
type Shape<T> = T extends (infer Item)[]
  ? [Shape<Item>?]
  : T extends object
    ? { [Key in keyof T]?: Shape<NonNullable<T[Key]>> }
    : never;

const metadata = { annotations: {}, labels: {} };
const CONTAINER: Shape<Container> = {
  env: [{ valueFrom: { secretKeyRef: {}, fileKeyRef: {} } }],
  envFrom: [{ secretRef: {} }],
  ports: [{}],
  volumeMounts: [{}],
  livenessProbe: { httpGet: {} },
};
const SELECTOR: Shape<LabelSelector> = { matchLabels: {}, matchExpressions: [{ values: [] }] };
const PEER: Shape<NetworkPolicyPeer> = {
  ipBlock: { except: [] },
  namespaceSelector: SELECTOR,
  podSelector: SELECTOR,
};

interface Kinds {
  Namespace: Namespace;
  NetworkPolicy: NetworkPolicy;
  Pod: Pod;
  Service: Service;
}

const SHAPES: { [Kind in keyof Kinds]: Shape<Kinds[Kind]> } = {
  Namespace: { metadata },
  NetworkPolicy: {
    metadata,
    spec: {
      podSelector: SELECTOR,
      policyTypes: [],
      ingress: [{ from: [PEER], ports: [{}] }],
      egress: [{ to: [PEER], ports: [{}] }],
    },
  },
  Pod: {
    metadata,
    spec: {
      initContainers: [CONTAINER],
      containers: [CONTAINER],
      imagePullSecrets: [{}],
      volumes: [
        {
          secret: {},
          projected: { sources: [{ secret: {} }] },
          configMap: { items: [{}] },
          downwardAPI: { items: [{}] },
        },
      ],
    },
  },
  Service: { spec: { selector: {}, ports: [{}] } },
};

/**
 * Returns the objects of one kind, with their type. A null in a list of mappings becomes `{}`, as it does in the API
 * server.
 * @throws InputError that names the object and the field
 */
export function objectsOfKind<Kind extends keyof Kinds>(
  kind: Kind,
  objects: readonly KubeObject[],
): Kinds[Kind][] {
  const found = objects.filter((one) => one.kind === kind);
  for (const object of found) {
    for (const { owner, key, index, value, problem } of oddPartsIn(object, SHAPES[kind], '')) {
      if (isPresent(value)) throw new InputError(sanitize(`${titleOf(object)}: ${problem}`));
      Reflect.get(owner, key)[index ?? 0] = {};
    }
  }
  return found as Kinds[Kind][];
}

function titleOf({ kind, metadata }: KubeObject): string {
  const { namespace, name, generateName } = metadata ?? {};
  const fullName = [namespace, name ?? generateName].filter(text).join('/') || 'without a name';
  return `${text(kind)} ${fullName}`;
}

/** Whether `objectsOfKind` accepts the object. */
export function hasShape(kind: keyof Kinds, object: KubeObject): boolean {
  return oddPartsIn(object, SHAPES[kind], '').every(({ value }) => !isPresent(value));
}

export interface SetAside {
  /** One sentence for each part that was set aside, such as `spec.volumes must be a list`. */
  readonly problems: readonly string[];
  /** Restores the parts. Returns the sentences of those in whose place something has been written meanwhile. */
  putBack(): string[];
}

/**
 * Gives a mapping its type by taking out, in place, each part that has another shape. Such a part is no reason to refuse
 * the object: another tool may still fill in a placeholder, as in `ports: ${PORTS}`, and the API server judges the result.
 * @param path where its object has the mapping, such as `spec.template`
 */
export function setAsideOddParts<Kind extends keyof Kinds>(
  kind: Kind,
  mapping: object,
  path: string,
): { readonly rest: Kinds[Kind]; readonly setAside: SetAside } {
  const parts = oddPartsIn(mapping, SHAPES[kind], path).map((part) => ({
    problem: part.problem,
    restore: part.index === undefined ? hideField(part) : hideItem(part, part.index),
  }));
  const setAside: SetAside = {
    problems: parts.map(({ problem }) => problem),
    putBack: () => parts.flatMap(({ problem, restore }) => (restore() ? [] : problem)),
  };
  return { rest: mapping as Kinds[Kind], setAside };
}

/** Restores a part, and returns whether its place was left untouched. */
type Restore = () => boolean;

function hideField({ owner, key, value }: OddPart): Restore {
  Reflect.set(owner, key, undefined);
  return () => Reflect.get(owner, key) === undefined && Reflect.set(owner, key, value);
}

/** The admission policies expect a name in each item of a list, and address the items by their positions. */
const NAMELESS = { name: '' };

function hideItem({ owner, key, value }: OddPart, index: number): Restore {
  const standIn = { ...NAMELESS };
  Reflect.get(owner, key)[index] = standIn;
  return () => {
    const list = elements(Reflect.get(owner, key));
    const isUntouched = list.includes(standIn) && isDeepStrictEqual(standIn, NAMELESS);
    return isUntouched && Reflect.set(list, list.indexOf(standIn), value);
  };
}

/** The field `owner[key]`, or the item `owner[key][index]`. */
interface OddPart {
  readonly owner: object;
  readonly key: string;
  readonly index?: number;
  readonly value: unknown;
  readonly problem: string;
}

function oddPartsIn(owner: object, shape: object, path: string): OddPart[] {
  return Object.entries(shape).flatMap(([key, inner]): OddPart[] => {
    const value: unknown = Reflect.get(owner, key);
    const at = path ? `${path}.${key}` : key;
    if (!isPresent(value)) return [];
    if (!Array.isArray(inner)) {
      if (isMapping(value)) return oddPartsIn(value, inner, at);
      return [{ owner, key, value, problem: `${at} must be a mapping` }];
    }
    if (!Array.isArray(value)) return [{ owner, key, value, problem: `${at} must be a list` }];
    if (inner.length === 0) return [];
    return value.flatMap((item, index) =>
      isMapping(item)
        ? oddPartsIn(item, inner[0], `${at}[${index}]`)
        : { owner, key, index, value: item, problem: `${at}[${index}] must be a mapping` },
    );
  });
}

export function isMapping(value: unknown): value is Fields {
  // A number with many digits is an object too.
  return isObject(value) && !JSON.isRawJSON(value);
}
