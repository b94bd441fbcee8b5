/** Reads the samples of what earlier versions have stored. test/fixtures/stored/README.md lists them. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { KubeObject } from './chart/rendered-chart.ts';
import type { OpenBao } from './real/openbao.ts';
import type { TokenIssuer } from './vault/service-accounts.ts';

export function storedText(file: string): string {
  return readFileSync(new URL(`../fixtures/stored/${file}`, import.meta.url), 'utf8');
}

/** The result shares no object between the uses of an alias, so a test can change one of them. */
export function storedYaml(file: string): KubeObject {
  return JSON.parse(JSON.stringify(parse(storedText(file), { merge: true, maxAliasCount: -1 })));
}

/** The list that a chart has rendered, and the Secrets that the writer of its version has made from it. */
export function storedWriter(
  name: string,
  certificate: string,
): { list: string; secrets: KubeObject[] } {
  const { list, secrets } = storedYaml(`writer/${name}.yaml`);
  for (const { data } of secrets) if (data.crt === 'CERTIFICATE') data.crt = btoa(certificate);
  return { list, secrets };
}

/** Writes what an earlier `setup` has stored in Vault, in place of all that Vault has for the cluster of that name. */
export async function restoreSetup(
  vault: OpenBao,
  cluster: TokenIssuer,
  name: string,
): Promise<void> {
  const objects = Object.entries<KubeObject>(storedYaml(`setup/${name}.vault.yaml`));
  const [, prefix = ''] = /^sys\/auth\/(.+-)accounts$/.exec(objects[0]?.[0] ?? '') ?? [];
  const { data } = await vault.request<KubeObject>('LIST', 'sys/policies/acl');
  for (const policy of data.keys.filter((key: string) => key.startsWith(prefix)))
    await vault.request('DELETE', `sys/policies/acl/${policy}`);

  // Vault chooses the accessor of each mount, and the policies name it.
  const accessors = new Map<string, string>();
  for (const [path, { accessor, ...body }] of objects) {
    if (accessor) await vault.request('DELETE', path);
    if (body.jwt_validation_pubkeys) body.jwt_validation_pubkeys = [cluster.publicKeyPem.trim()];
    for (const [stored, chosen] of accessors)
      body.policy &&= body.policy.replaceAll(stored, chosen);
    await vault.request('POST', path, body);
    if (accessor)
      accessors.set(accessor, (await vault.request<KubeObject>('GET', path)).data.accessor);
  }
}

/** Turns the controllers' policy into that of versions 1.0.0 to 2.0.0, which differs in the rules for creating roles. */
export function withFormerRoleRule(policy: string): string {
  const rules = /# Create roles.*(?=# Mint)/s;
  const stored = storedYaml('setup/1.0.0.vault.yaml')['sys/policies/acl/one-controllers'].policy;
  const [, cluster] = /auth\/(\S+)-pods\/role/.exec(policy) ?? [];
  const [former = ''] = rules.exec(stored) ?? [];
  return policy.replace(rules, former.replaceAll('one-', `${cluster}-`));
}
