import type { Fields } from '../../src/shared/base/json.ts';

/** The Deployment `web`, with annotations whose names lack `pod.boostport.com/vault-`. */
export function webWith(ours: Readonly<Record<string, string>>, container: Fields = {}) {
  const annotations = Object.fromEntries(
    Object.entries(ours).map(([key, value]) => [`pod.boostport.com/vault-${key}`, value]),
  );
  const template = {
    metadata: { annotations },
    spec: { containers: [{ name: 'web', ...container }] },
  };
  return { kind: 'Deployment', metadata: { name: 'web' }, spec: { template } };
}

export function withTemplates(data: Fields): Fields[] {
  return [
    webWith({ templates: 'files' }),
    { kind: 'ConfigMap', metadata: { name: 'files' }, data },
  ];
}

export function writerWith(...entries: readonly Fields[]): Fields[] {
  const list = entries.map((entry) => ({
    name: 'db',
    from: [],
    keys: {},
    binaryKeys: {},
    ...entry,
  }));
  return withTemplates({ '.kubernetes-secrets.json': JSON.stringify(list) });
}

export function vaultSecretWith(spec: Fields, name = 'settings') {
  return { apiVersion: 'secret.boostport.com/v1', kind: 'VaultSecret', metadata: { name }, spec };
}
