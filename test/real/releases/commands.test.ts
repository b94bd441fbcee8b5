/**
 * Whatever the last release accepts is accepted today, with the same exit code. A process for each input would take an
 * hour, so the sources of both versions run in this one.
 */
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { systemClock } from '../../../src/shared/base/clock.ts';
import {
  assertOnlyDeliberate,
  checkOutLastRelease,
  type Difference,
  SEED,
  TODAY,
} from '../../support/former/comparison.ts';
import type { Subject } from '../../support/former/deliberate-differences.ts';
import { describe, positionOf, variationsOf, varied } from '../../support/former/variations.ts';
import { inject, injected, policyWith } from '../../support/inject/inject.ts';
import { LOGINS, SERVED } from '../../support/inject/pods.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { pick, seededRandom } from '../../support/seeded-random.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';
import {
  ACCESS_FILES,
  CONFIGURATIONS,
  MANIFESTS,
  OPERATORS_OBJECTS,
  RENDERINGS,
  type Samples,
  WITH_TEMPLATE_FILE,
} from './samples.ts';

interface Outcome {
  readonly code: number | 'a crash';
  readonly said: string;
}

type Run = (input: object) => Promise<Outcome>;

interface Command {
  readonly subject: Subject;
  readonly groups: readonly Samples[];
  /** Whether the exit code 1 is a verdict on an accepted input. */
  readonly hasVerdicts?: boolean;
  /** @param checkout the folder with a version's files */
  readonly load: (checkout: string) => Promise<Run>;
}

const LAST_RELEASE = await checkOutLastRelease();

async function compare(command: Command): Promise<string> {
  const [today, released] = [await command.load(TODAY), await command.load(LAST_RELEASE)];
  const outcomeOf = (run: Run, input: object): Promise<Outcome> =>
    run(input).catch((error: unknown) => ({ code: 'a crash', said: String(error) }));
  const isAccepted = ({ code }: Outcome) => code === 0 || (code === 1 && command.hasVerdicts);
  let count = 0;
  const differences: Difference[] = [];
  for (const group of command.groups) {
    const working: [string, object][] = [];
    for (const entry of Object.entries(group))
      if ((await outcomeOf(released, entry[1])).code === 0) working.push(entry);
    assert.ok(working.length > 0, `the last release accepts none of ${Object.keys(group).join()}`);

    for (const [name, input] of [...working, ...inputsFrom(working)]) {
      count += 1;
      const now = await outcomeOf(today, input);
      if (now.code === 0 && !command.hasVerdicts) continue;
      const before = await outcomeOf(released, input);
      if (!isAccepted(before) || before.code === now.code) continue;
      const said = now.said.replace(/\s+/g, ' ').slice(0, 300);
      differences.push({ input: name, outcome: `${before.code}, and now ${now.code}: ${said}` });
    }
  }
  assertOnlyDeliberate(command.subject, differences);
  return `${count} inputs, ${differences.length} deliberate differences`;
}

/** Each kind of variation at each position, in one of the samples that have that position. */
function inputsFrom(samples: readonly [string, object][]): [name: string, input: object][] {
  const random = seededRandom(SEED);
  const all = samples.flatMap(([name, sample]) =>
    variationsOf(sample, random).map((variation) => ({ name, sample, variation })),
  );
  // The items of a List are objects of different kinds.
  const byPosition = Map.groupBy(all, ({ variation }) =>
    [variation.kind, variation.path[1], positionOf(variation)].join(),
  );
  return [...byPosition.values()].map((choices) => {
    const { name, sample, variation } = pick(choices, random());
    return [`${name}: ${describe(variation)}`, varied(sample, [variation])];
  });
}

/** A module of that version. The types are today's, so a caller must allow for what has changed since. */
function moduleOf<Module>(checkout: string, file: string): Promise<Module> {
  return import(join(checkout, file));
}

const SETTINGS = {
  ...LOGINS,
  roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }],
  fromVault: 'secret/apps/{namespace}',
};

/** Each version gets the admission policies of its own chart. */
function injectWith(flags: Parameters<typeof inject>[2]): Command['load'] {
  return async (checkout) => {
    type Inject = typeof import('../../../src/cli/inject/run-inject.ts');
    type Support = typeof import('../../support/inject/inject.ts');
    const { runInject } = await moduleOf<Inject>(checkout, 'src/cli/inject/run-inject.ts');
    const support = await moduleOf<Support>(checkout, 'test/support/inject/inject.ts');
    const policy = support.policyWith(SETTINGS);
    return async (input) => {
      const { code, stderr } = await inject(policy, input, flags, runInject);
      return { code, said: stderr };
    };
  };
}

test('inject', async (t) => {
  const again = { injected: await injected(policyWith(SETTINGS), SERVED.variables) };
  const load = injectWith({ agentAnnotations: true });
  t.diagnostic(await compare({ subject: 'inject', groups: [...MANIFESTS, again], load }));
});

test('inject --report', async (t) => {
  const load = injectWith({ report: true });
  t.diagnostic(await compare({ subject: 'inject --report', groups: [WITH_TEMPLATE_FILE], load }));
});

/** The inputs stand for what Helm has rendered. */
test('check', async (t) => {
  const load: Command['load'] = async (checkout) => {
    type Support = typeof import('../../support/check-report.ts');
    type Manifests = typeof import('../../../src/cli/common/manifests/manifests.ts');
    const { reportOn } = await moduleOf<Support>(checkout, 'test/support/check-report.ts');
    const file = 'src/cli/common/manifests/manifests.ts';
    const { parseManifest } = await moduleOf<Manifests>(checkout, file);
    return async (input) => {
      try {
        const { objects } = parseManifest(JSON.stringify(input), "Helm's output");
        const rendering = { values: {}, objects, lookups: [], deadValues: [], failure: undefined };
        const { text, isServed } = reportOn(rendering, { namespace: 'shop' });
        return { code: isServed ? 0 : 1, said: text };
      } catch (error) {
        if (!(error instanceof Error && error.name === 'InputError')) throw error;
        return { code: 2, said: error.message };
      }
    };
  };
  t.diagnostic(await compare({ subject: 'check', groups: RENDERINGS, hasVerdicts: true, load }));
});

test('convert', async (t) => {
  const load: Command['load'] = async (checkout) => {
    const flags = { outputDir: new ScratchFolder('converted').path, force: true };
    type Support = typeof import('../../support/convert.ts');
    const { converted } = await moduleOf<Support>(checkout, 'test/support/convert.ts');
    return async (input) => {
      const { code, printed } = await converted(JSON.stringify(input), flags);
      return { code, said: printed };
    };
  };
  const groups = OPERATORS_OBJECTS;
  t.diagnostic(await compare({ subject: 'convert', groups, hasVerdicts: true, load }));
});

test('setup', async (t) => {
  const cluster = [
    { gitVersion: 'v1.37.0' },
    { metadata: { uid: '3f9a1c07-52be-4f0e-9d53-0a6c1f3e7b42' } },
    { issuer: 'https://kubernetes.default.svc' },
    { keys: [createPublicKey(tokenIssuer().publicKeyPem).export({ format: 'jwk' })] },
    { resources: [{ name: 'mutatingadmissionpolicies' }] },
  ];
  const load: Command['load'] = async (checkout) => {
    type Setup = typeof import('../../../src/cli/setup/run-setup.ts');
    const { runSetup } = await moduleOf<Setup>(checkout, 'src/cli/setup/run-setup.ts');
    // Each version recognizes only the errors of its own client.
    type Client = typeof import('../../support/doctor/answering-client.ts');
    const client = 'test/support/doctor/answering-client.ts';
    const { answeringWithoutLists } = await moduleOf<Client>(checkout, client);
    return async (input) => {
      let said = '';
      const code = await runSetup(
        { filename: 'access.yaml' },
        {
          // Without TLS, `setup` does not try the address.
          variables: { VAULT_ADDR: 'http://vault.invalid:8200' },
          directory: import.meta.dirname,
          readFile: () => stringify(input),
          connect: () => answeringWithoutLists(...cluster),
          clock: systemClock,
          print: () => {},
          complain: (text) => (said += text),
        },
      );
      return { code, said };
    };
  };
  t.diagnostic(await compare({ subject: 'setup', groups: [ACCESS_FILES], load }));
});

test("the controller's configuration", async (t) => {
  const { certPem, keyPem } = await (await createTestCa()).issue('own', ['own']);
  const readFile = (path: string): string => {
    if (path.endsWith('/keys')) return Buffer.alloc(32).toString('base64');
    if (path.endsWith('.key')) return keyPem;
    return path.endsWith('.crt') ? certPem : 'token';
  };
  // The controller replaces a placeholder by itself. This value suits texts, numbers and durations.
  const variables = { X: '8000', VAULT_TOKEN: 'token', KUBERNETES_NAMESPACE: 'vault' };
  const load: Command['load'] = async (checkout) => {
    type Settings = typeof import('../../../src/shared/config/load-settings.ts');
    const file = 'src/shared/config/load-settings.ts';
    const { loadSettings } = await moduleOf<Settings>(checkout, file);
    return async (input) => {
      const loaded = loadSettings(stringify(input), variables, readFile);
      if (loaded.ok) return { code: 0, said: '' };
      return {
        code: 2,
        said: loaded.problems.map(({ key, message }) => `${key} ${message}`).join(),
      };
    };
  };
  t.diagnostic(await compare({ subject: 'configuration', groups: [CONFIGURATIONS], load }));
});
