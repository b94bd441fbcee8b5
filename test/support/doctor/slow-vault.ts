/** The doctor in this process, on a real Vault that seems slow. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { DoctorCommand } from '../../../src/cli/doctor/deps.ts';
import type { Finding } from '../../../src/cli/doctor/finding.ts';
import { runDoctor } from '../../../src/cli/doctor/run-doctor.ts';
import { GAVE_UP } from '../../../src/cli/doctor/vault/pace.ts';
import { assertFinds } from '../installation/doctor.ts';
import { type FaultyProxy, faultyProxy } from '../servers/faulty-proxy.ts';
import { inShort } from './findings.ts';
import { jumpingClock } from './jumping-clock.ts';
import type { SetUpInstallation } from './set-up-installation.ts';

export const SLOW =
  /^(?:failed|warning) vault\.reachable: \S+ is slow: .* don't start if responses take over 10s/;
const NEEDS_VAULT = /^(?:vault\.|namespace-roles|rollouts\.(?:metadata|leases)|pods?\.token)/;

interface Examination {
  /** Only those of the checks that need Vault. */
  readonly findings: readonly Finding[];
  readonly proxy: Pick<FaultyProxy, 'calls' | 'callsTo'>;
}

/**
 * Nothing waits: the doctor's clock jumps ahead with each request.
 * @param msOf how long the request with this number takes, counted from 0
 */
export async function examineSlowly(
  { home, configFor }: SetUpInstallation,
  msOf: (request: number) => number,
  pod?: string,
): Promise<Examination> {
  await using proxy = await faultyProxy(home.servers.vault.addr);
  const clock = jumpingClock();
  proxy.insteadOf(() => void clock.jump(msOf(proxy.calls.length - 1)));
  const command: DoctorCommand = {
    pod: pod === undefined ? undefined : { namespace: 'shop', name: pod },
    pre: false,
    roles: ['shop'],
    as: undefined,
    output: 'json',
  };
  const configName = home.writeConfig({
    ...configFor(proxy.url),
    rollouts: { enabled: true, leaseMounts: ['database'] },
    prometheus: { tls: { vaultCertBackend: 'pki', vaultCertRole: 'metrics' } },
  });
  let printed = '';
  await runDoctor(
    command,
    { configName, configText: readFileSync(configName, 'utf8') },
    {
      variables: await home.controllerEnvironment(),
      clock,
      isTerminal: false,
      showsProgress: false,
      print(text) {
        printed += text;
      },
      complain: assert.fail,
    },
  );
  const { findings } = JSON.parse(printed) as { findings: Finding[] };
  return { findings: findings.filter(({ check }) => NEEDS_VAULT.test(check)), proxy };
}

export function outcomeOf({ result, check, subject }: Finding): string {
  return `${result} ${check} ${subject}`;
}

/** A skipped check of namespace roles stands for those that depend on it. */
function groupOf(check: string): string {
  return check.replace(/^(namespace-roles)\..*/, '$1');
}

/**
 * Lets Vault turn slow at every `step`th request in turn. Asserts that the doctor says so and stops, reports no problem
 * that a fast Vault doesn't have, lists what it skips, and revokes its token.
 */
export async function assertCopesWithSlowVault(
  installation: SetUpInstallation,
  step: number,
  pod?: string,
): Promise<void> {
  const fast = await examineSlowly(installation, () => 0, pod);
  assertFinds(fast.findings.map(inShort), /^ok vault\.reachable/);
  const known = new Set(fast.findings.map(outcomeOf));
  // The last request revokes the doctor's token, after the checks.
  for (let first = 0; first < fast.proxy.calls.length - 1; first += step) {
    const { findings, proxy } = await examineSlowly(
      installation,
      (at) => (at < first ? 0 : 8_000),
      pod,
    );
    const report = `from request ${first}:\n${findings.map(inShort).join('\n')}`;
    assertFinds(findings.map(inShort), SLOW);
    // Up to eight requests are under way at once.
    assert.ok(proxy.calls.length <= first + 10, report);
    const skipped = findings.filter(({ result }) => result === 'skipped');
    const hasGivenUp = skipped.some(({ reason }) => reason === GAVE_UP);
    if (hasGivenUp) assertFinds(findings.map(inShort), /^failed vault\.reachable/);
    const isNew = (one: Finding) =>
      !known.has(outcomeOf(one)) && !skipped.includes(one) && !SLOW.test(inShort(one));
    assert.deepEqual(findings.filter(isNew), [], report);
    const isMissing = ({ check }: Finding) =>
      !findings.some((one) => one.check === check) &&
      !skipped.some((one) => groupOf(one.check) === groupOf(check));
    assert.deepEqual(fast.findings.filter(isMissing), [], report);
    assert.equal(proxy.callsTo(/revoke-self$/).length, proxy.callsTo(/login$/).length, report);
  }
}
