/** A template reads the KV secrets of a branch side by side, and only those that it reaches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FirstDeps, readOutputs } from '../../../../src/pod/secrets/first-outputs.ts';
import { kvTurns } from '../../../../src/pod/secrets/read/kv-turns.ts';
import { SecretReader } from '../../../../src/pod/secrets/read/reader.ts';
import { parseTemplate } from '../../../../src/pod/secrets/template/template.ts';
import { renderOutputs } from '../../../../src/pod/secrets/write/outputs.ts';
import { pause } from '../../../../src/shared/base/clock.ts';
import { ModelVault } from '../../../support/secrets/model-vault.ts';
import { CREDS } from '../../../support/secrets/started-pod.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const NUMBERS = Array.from({ length: 20 }, (_, at) => at);
const secret = (name: number | string) => `secret "secret/data/s${name}"`;
const field = (name: number | string, key: string) => `(${secret(name)}).Data.data.${key}`;
const use = (name: number | string) => `{{with ${secret(name)}}}{{.Data.data.a}}{{end}}`;
const LEASE = `{{with secret "${CREDS}"}}{{.Data.host}}{{end}}`;
const ALL = NUMBERS.map(use).join('');

interface Options {
  /** Renders as the sidecar does, which reads each secret when the template gets to it. */
  readonly isSequential?: boolean;
  readonly uses?: number;
  /** With a deadline, failed reads are retried. */
  readonly deadlineMs?: number;
  readonly prepare?: (vault: ModelVault) => void;
}

/** Renders `body` in a branch, after a secret of the same engine. A secret's field `odd` tells whether its number is. */
async function render(body: string, { isSequential, uses = 0, deadlineMs, prepare }: Options = {}) {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  for (const at of [...NUMBERS, 99])
    vault.kv.set(`s${at}`, { a: `${at}`, odd: at % 2 ? 'yes' : '', next: `${(at + 7) % 20}` });
  vault.kvMetadata = { created_time: '2026-01-01T00:00:00Z' };
  prepare?.(vault);
  const counts = { roundTrips: 0, open: 0, mostAtOnce: 0 };
  const { send } = vault.client;
  vault.client.send = async (request) => {
    // A request comes one round trip after the latest answer that it may have waited for.
    const roundTrip = counts.roundTrips + 1;
    counts.mostAtOnce = Math.max(counts.mostAtOnce, ++counts.open);
    await pause(clock, 10);
    counts.open -= 1;
    counts.roundTrips = Math.max(counts.roundTrips, roundTrip);
    return await send(request);
  };
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const login = { ...vault.logIn(), uses };
  const access = { vault: vault.client, login, role: 'shop', inKvTurn: kvTurns(clock) };
  const reader = new SecretReader({ clock, random: () => 0.5, log }, access);
  const template = parseTemplate(`{{if ${field(99, 'odd')}}}${body}{{end}}`);
  const files = [{ path: 'file', mode: undefined, source: { kind: 'template', template } }];
  const deps = { reader, plan: { files }, environment: {} } as unknown as FirstDeps;
  const deadlineAt = deadlineMs && clock.now() + deadlineMs;
  const outputs = isSequential
    ? renderOutputs(deps, (requested) => reader.load(requested, deadlineAt))
    : readOutputs(deps, deadlineAt);
  const result = outputs.then(
    ([output]) => output?.error?.message ?? { text: String(output?.files[0]?.content) },
    (error: Error) => error.message,
  );
  const startedAt = clock.now();
  const tookMs = result.then(() => clock.now() - startedAt);
  await clock.advanceAsync(120_000);
  const reads = vault.requests
    .filter((path) => !/^sys\/|s99$/.test(path))
    .map((path) => path.replace('secret/data/s', ''));
  return { result: await result, tookMs: await tookMs, reads, ...counts };
}

const computed = `{{with secret (printf "secret/data/s%v" .)}}{{.Data.data.a}}{{end}}`;
for (const [form, body] of Object.entries({
  'one after another': ALL,
  'in an else': `{{if false}}{{else}}${ALL}{{end}}`,
  'each in its own if': NUMBERS.map((at) => `{{if true}}${use(at)}{{end}}`).join(''),
  'in variables': NUMBERS.map((at) => `{{$a := ${field(at, 'a')}}}{{$a}}`).join(''),
  'with a range over their fields': NUMBERS.map(
    (at) => `{{range $k, $v := (${secret(at)}).Data.data}}{{if eq $k "a"}}{{$v}}{{end}}{{end}}`,
  ).join(''),
  'in a range over their names': `{{range list ${NUMBERS.join(' ')}}}${computed}{{end}}`,
})) {
  test(`20 secrets ${form} take two round trips, after the condition`, async () => {
    const { result, reads, roundTrips, mostAtOnce } = await render(body);
    assert.deepEqual(
      { result, reads, roundTrips, mostAtOnce },
      {
        result: { text: NUMBERS.join('') },
        reads: NUMBERS.map(String),
        roundTrips: 3,
        mostAtOnce: 16,
      },
    );
  });
}

const [YES, NO] = [field(1, 'odd'), field(2, 'odd')];
for (const [what, body, reads] of [
  ['an untaken branch', `{{if ${NO}}}${use(3)}{{else}}${use(4)}{{end}}`, '2 4'],
  ['a short circuit', `{{and ${NO} (${secret(3)})}}{{or ${YES} (${secret(4)})}}`, '2 1'],
  ['a break', `{{range 1}}{{if ${YES}}}{{break}}{{end}}${use(3)}{{end}}`, '1'],
  ['a continue', `{{range 1}}{{if ${YES}}}{{continue}}{{end}}${use(3)}{{end}}`, '1'],
  ['an assignment', `{{$x := 1}}{{if ${YES}}}{{$x = 0}}{{end}}{{if $x}}${use(3)}{{end}}`, '1'],
  ['a declaration', `{{$x := 1}}{{and ${YES} ($x := 0)}}{{if $x}}${use(3)}{{end}}`, '1'],
  ['an error', `${use(1)}{{divide 0 1}}${use(3)}`, '1'],
  ['mustEnv in a branch', `{{if ${YES}}}{{mustEnv "UNSET"}}{{end}}${use(3)}`, '1'],
  ['a missing field before a lease', `{{${field(1, 'none')}}}${LEASE}${use(3)}`, '1'],
  ['an engine that is not known to be KV', `{{${field(1, 'none')}}}{{secret "pki/cert/ca"}}`, '1'],
  [
    'a secret that has failed',
    `${use(1)}${use('none')}${use(3)}{{end}}${use('none')}{{if 0}}`,
    'none 1',
  ],
] as const) {
  test(`nothing is read ahead past ${what}`, async () => {
    assert.equal((await render(body)).reads.join(' '), reads);
  });
}

test('a lease is requested once, after the secrets before it', async () => {
  const { reads } = await render(use(1) + use(2) + LEASE + use(3) + use(4));
  assert.deepEqual(reads, ['1', '2', CREDS, '3', '4']);
});

test('a token with limited uses reads nothing ahead', async () => {
  assert.equal((await render(ALL, { uses: 50 })).mostAtOnce, 1);
});

test('no more than the 100 secrets that a template may use are read ahead', async () => {
  const { reads } = await render(`{{range 500}}${computed}{{end}}`);
  assert.equal(reads.length, 99);
});

test('a secret that fails ahead is read once, and only the first failure is reported', async () => {
  const body = use(1) + use('none') + use('other');
  const { result, reads } = await render(body);
  assert.deepEqual(reads, ['1', 'none', 'other']);
  assert.equal(result, (await render(body, { isSequential: true })).result);
});

test('a secret that fails ahead does not end the retries of an earlier one', async () => {
  const prepare = (vault: ModelVault) => vault.failing.add('secret/data/s1');
  const { tookMs } = await render(use(1) + use('none'), { prepare, deadlineMs: 60_000 });
  assert.ok(tookMs >= 60_000, `${tookMs} ms`);
});

test('an error does not wait for the retries of a later secret', async () => {
  const prepare = (vault: ModelVault) => vault.failing.add('secret/data/s2');
  const body = `{{${field(1, 'none')}}}${use(2)}`;
  const { tookMs, reads } = await render(body, { prepare, deadlineMs: 60_000 });
  assert.ok(tookMs < 1_000 && reads.length <= 3, `${tookMs} ms, ${reads.join()}`);
});

function randomTemplate(random: () => number): string {
  const pick = (...choices: (() => string)[]) =>
    choices[Math.floor(random() * choices.length)]?.() ?? '';
  const name = () => (random() < 0.02 ? 'none' : Math.floor(random() * NUMBERS.length));
  const value = (): string =>
    pick(
      () => field(name(), 'odd'),
      () => field(name(), 'odd'),
      () => `(secret (print "secret/data/s" ${field(name(), 'next')})).Data.data.odd`,
      () => (random() < 0.5 ? '""' : '"x"'),
      () => '$x',
      () => '$x',
      () => `(not ${value()})`,
      () => `(${random() < 0.5 ? 'and' : 'or'} ${value()} ${value()})`,
      () => `(${value()} | ${random() < 0.5 ? 'and' : 'or'} ${value()})`,
      () => `($x ${random() < 0.5 ? '=' : ':='} ${value()})`,
    );
  const nodes = (depth: number, inRange: boolean): string => {
    const inner = (isLoop = inRange) => (depth === 0 ? '' : nodes(depth - 1, isLoop));
    const node = () =>
      pick(
        () => use(name()),
        () => (random() < 0.1 ? LEASE : use(name())),
        () => `{{${value()}}}`,
        () => `{{$x ${random() < 0.5 ? '=' : ':='} ${value()}}}`,
        () => `{{if ${value()}}}${inner()}{{else}}${inner()}{{end}}`,
        () => `{{with ${value()}}}${inner()}{{else with ${secret(name())}}}${inner()}{{end}}`,
        () =>
          `{{range list ${name()} 3}}${computed}${inner(true)}{{end}}`.replace('list none', 'list'),
        () =>
          `{{range $x = split "," ${field(name(), 'odd')}}}${inner(true)}{{else}}${inner()}{{end}}`,
        () =>
          inRange ? `{{if ${value()}}}{{${random() < 0.5 ? 'break' : 'continue'}}}{{end}}` : '',
      );
    return node() + node() + node();
  };
  return `{{$x := ""}}${nodes(2, false)}`;
}

test('random templates give the results of a sequential rendering, and read the same secrets once', async () => {
  const seen = { rendered: 0, failed: 0, faster: 0 };
  for (let seed = 1; seed <= Number(process.env['FUZZ'] ?? 150); seed += 1) {
    const body = randomTemplate(seededRandom(seed));
    const [ahead, sequential] = [await render(body), await render(body, { isSequential: true })];
    assert.deepEqual(ahead.result, sequential.result, `seed ${seed}: ${body}`);
    const hasFailed = typeof ahead.result === 'string';
    const compared = ({ reads }: typeof ahead) =>
      reads.filter((path) => !hasFailed || path === CREDS).toSorted();
    assert.deepEqual(compared(ahead), compared(sequential), `seed ${seed}: ${body}`);
    seen[hasFailed ? 'failed' : 'rendered'] += 1;
    if (ahead.roundTrips < sequential.roundTrips) seen.faster += 1;
  }
  assert.ok(
    seen.rendered > seen.failed && seen.failed > 0 && seen.faster > 50,
    JSON.stringify(seen),
  );
});
