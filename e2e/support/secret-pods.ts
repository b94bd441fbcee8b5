/** Random pods that name Secrets, and whose containers print what they see of them. */
import type { Random } from '../../src/shared/base/clock.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { pick } from '../../test/support/seeded-random.ts';
import { imageOf } from './images.ts';

/** The values that a variable can hold. */
const TEXTS = {
  password: 'pa$$ "w\\o#rd" $(A) `x`',
  empty: '',
  'tls.key': '-----BEGIN KEY-----\n  # indented\n\nA=b\n-----END KEY-----\n',
  '.hidden': ' ü 🔑\t\r ',
  '007': '007',
};

/** The Secrets by their keys. `defined` stands for one that vault-as-secret defines, and `absent` does not exist. */
export const SECRETS: Readonly<Record<string, Readonly<Record<string, string | Buffer>>>> = {
  db: { ...TEXTS, quoted: "it's\r\n", large: 'x'.repeat(100_000) },
  'mail.example.com': { password: 'another', user: '{"a": 1}', empty: '' },
  defined: {
    password: 'defined',
    empty: Buffer.alloc(0),
    keystore: Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)),
  },
  keyless: {},
};

const ONLY_FOR_FILES = ['quoted', 'large', 'keystore'];

/** What a container sees at one path. Only a file has a size and a hash, which is null if the container can't read it. */
interface Entry {
  readonly size?: number;
  hash?: string | null;
  isExecutable?: boolean;
  readonly isWritable?: boolean;
}

export interface View {
  readonly env: Readonly<Record<string, string>>;
  readonly args: readonly string[];
  readonly mounts: readonly string[];
  readonly entries: Readonly<Record<string, Entry>>;
}

/** Prints a `View`. It lists `..data` too, but not the folder behind that link, whose name is random. */
export const PRINT_VIEW = `
  const entries = {};
  const may = (path, mode) => { try { fs.accessSync(path, mode); return true; } catch { return false; } };
  function visit(path) {
    const stats = fs.statSync(path);
    const isWritable = may(path, fs.constants.W_OK);
    if (stats.isDirectory()) {
      entries[path] = { isWritable };
      for (const name of fs.readdirSync(path)) {
        if (name === '..data') visit(path + '/..data/.');
        else if (!name.startsWith('..')) visit(path + '/' + name);
      }
      return;
    }
    const hash = may(path, fs.constants.R_OK) ? crypto.hash('sha1', fs.readFileSync(path)) : null;
    entries[path] = { size: stats.size, hash, isWritable, isExecutable: may(path, fs.constants.X_OK) };
  }
  if (fs.existsSync('/mounts')) visit('/mounts');
  const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').split('\\n').map((line) => line.split(' ')[1]).sort();
  console.log(JSON.stringify({ env: process.env, args: process.argv.slice(1), mounts, entries }));`;

interface KeyRef {
  readonly name: string;
  readonly key: string;
  readonly optional: boolean;
}

/** How a pod names the Secrets. This is all that differs between the two pods of one seed. */
export interface Naming {
  secret(name: string): string;
  keyRef(reference: KeyRef): KeyRef;
}

const MODES = [0o400, 0o400, 0o440, 0o444, 0o600, 0o640, 0o644, 0o500, 0o550, 0o755];
const VARIABLES = ['A', 'B', 'C', 'D', 'with.dot'];

class Dice {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  any<T>(...choices: readonly T[]): T {
    return pick(choices, this.#random());
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  maybe(probability: number, fields: object): object {
    return this.chance(probability) ? fields : {};
  }
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** The spec of a pod whose containers each print a `View`, and exit. */
export function randomSpec(random: Random, naming: Naming): KubeObject {
  const dice = new Dice(random);
  const volumes = times(12, (index) => randomVolume(dice, naming, `volume-${index}`));
  const container = (name: string) => ({
    name,
    image: imageOf('kubernetes-vault-sample-app'),
    command: ['/usr/bin/node', '--eval', PRINT_VIEW],
    args: VARIABLES.map((variable) => `is $(${variable})`),
    securityContext: randomUser(dice),
    env: times(dice.any(0, 4, 12, 12), () => randomVariable(dice, naming)),
    volumeMounts: volumes.flatMap((volume) =>
      dice.chance(0.35) ? randomMounts(dice, volume) : [],
    ),
  });
  return {
    restartPolicy: 'Never',
    hostname: 'same',
    securityContext: {
      // containerd refuses a pod that has a group but no user.
      ...dice.maybe(0.5, {
        runAsUser: dice.any(0, 1000, 1000),
        ...dice.maybe(0.5, { runAsGroup: dice.any(0, 3000) }),
      }),
      ...dice.maybe(0.5, { fsGroup: dice.any(0, 4000, 4000) }),
      ...dice.maybe(0.3, { supplementalGroups: [dice.any(0, 3000, 65_532)] }),
    },
    initContainers: times(2, (index) => container(`init-${index}`)),
    containers: times(4, (index) => container(`app-${index}`)),
    volumes: [...volumes.map(({ volume }) => volume), { name: 'scratch', emptyDir: {} }],
  };
}

function randomUser(dice: Dice): object {
  const withoutCapabilities = { capabilities: { drop: ['ALL'] } };
  const user = dice.any<object>(
    {},
    withoutCapabilities,
    { runAsUser: 0 },
    { runAsUser: 0, ...withoutCapabilities },
    { runAsUser: 1000 },
    { runAsUser: 2000, runAsNonRoot: true, ...withoutCapabilities },
  );
  return { ...user, ...dice.maybe(0.4, { runAsGroup: dice.any(0, 3000, 65_532) }) };
}

/** Chooses a Secret and the keys that a reference may name. Only an optional reference names what doesn't exist. */
function randomSecret(dice: Dice): { name: string; keys: string[]; optional: boolean } {
  const optional = dice.chance(0.35);
  const name = dice.any('db', 'db', 'mail.example.com', 'defined', optional ? 'absent' : 'db');
  const keys = Object.keys(SECRETS[name] ?? {});
  return { name, keys: optional ? [...keys, 'missing'] : keys, optional };
}

/** The names repeat, so that variables override each other. */
function randomVariable(dice: Dice, naming: Naming): object {
  const name = dice.any(...VARIABLES);
  if (dice.chance(0.35)) return { name, value: dice.any('plain', '<$(A)|$(B)>', '$(C)$$(D)') };
  const { keys, ...secret } = randomSecret(dice);
  const key = dice.any(...keys.filter((one) => !ONLY_FOR_FILES.includes(one)));
  return { name, valueFrom: { secretKeyRef: naming.keyRef({ ...secret, key }) } };
}

interface RandomVolume {
  readonly volume: KubeObject;
  /** The files that the volume may have. */
  readonly paths: readonly string[];
}

function randomVolume(dice: Dice, naming: Naming, name: string): RandomVolume {
  const paths: string[] = [];
  const source = (index: number) => {
    if (dice.chance(0.05)) return { name: naming.secret('keyless') };
    const { keys, optional, name: secret } = randomSecret(dice);
    const items = times(dice.any(0, 0, 1, 4), (item) => ({
      key: dice.any(...keys),
      path: `${dice.any('', '', './', 'conf/', 'conf/a b/')}file-${index}-${item}`,
      ...dice.maybe(0.5, { mode: dice.any(...MODES) }),
    }));
    paths.push(...(items.length > 0 ? items.map(({ path }) => path) : keys));
    return { name: naming.secret(secret), optional, ...(items.length > 0 && { items }) };
  };
  const mode = dice.maybe(0.7, { defaultMode: dice.any(...MODES) });
  if (dice.chance(0.5)) {
    const sources = times(dice.any(1, 2, 3), (index) => ({ secret: source(index) }));
    return { volume: { name, projected: { sources, ...mode } }, paths };
  }
  const { name: secretName, ...rest } = source(0);
  return { volume: { name, secret: { secretName, ...rest, ...mode } }, paths };
}

function randomMounts(dice: Dice, { volume: { name }, paths }: RandomVolume): object[] {
  const mountPath = `/mounts/${name}`;
  if (paths.length > 0 && dice.chance(0.3)) {
    const path = dice.any(...paths);
    const subPath = path.startsWith('conf/') ? dice.any(path, 'conf') : path;
    return [{ name, mountPath, subPath }];
  }
  // Some of these are also the names of a key or of an item's folder.
  const inner = dice.any('cache', 'var/cache', 'conf', 'conf/more', 'empty');
  return [
    { name, mountPath: mountPath + dice.any('', '/'), ...dice.maybe(0.3, { readOnly: true }) },
    ...(dice.chance(0.2) ? [{ name: 'scratch', mountPath: `${mountPath}/${inner}` }] : []),
  ];
}
