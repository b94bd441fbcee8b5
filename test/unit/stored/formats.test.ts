/** What earlier versions have stored opens completely. If a test here fails, fix the reader, and never the fixture. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { loadOptions } from '../../../src/cli/common/access/options/load-options.ts';
import { readVersionsAnnotation } from '../../../src/controller/pods/rollout-pod.ts';
import { decodeClusterLease } from '../../../src/controller/raft/cluster/cluster-lease.ts';
import { parseClaim } from '../../../src/controller/raft/election/claim.ts';
import { raftDirectory } from '../../../src/controller/raft/election/raft-directory.ts';
import {
  annotationLines,
  certificateChange,
  listsUnversioned,
  versionChange,
  WAS_UNREADY_LINE,
} from '../../../src/controller/workloads/versions-annotation.ts';
import { decodeLease } from '../../../src/shared/kube/leader-lease.ts';
import { parseRecord, pinnedVersions } from '../../../src/shared/wire/revision-record.ts';
import { leaseDigest, parseVersions } from '../../../src/shared/wire/versions.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { storedText, storedYaml } from '../../support/stored.ts';

const WRITTEN_AT = Date.parse('2026-01-01T00:00:00Z');
const uuid = (last: number) => `00000000-0000-4000-8000-00000000000${last}`;
const CLUSTER = { id: uuid(0), epoch: 2 };
const API = {
  mount: 'secret/',
  name: 'shop/api',
  version: 3,
  createdAt: WRITTEN_AT,
  isOptional: false,
};

test('raftDir keeps its cluster, its server, its vote, its snapshot and its log', async () => {
  const folder = new ScratchFolder('stored-raft');
  for (const [name, hex] of Object.entries<string>(storedYaml('raft-dir.yaml'))) {
    mkdirSync(dirname(folder.file(name)));
    writeFileSync(folder.file(name), hex.replaceAll('\n', ''), 'hex');
  }
  const directory = raftDirectory(folder.path, () => assert.fail('it became a new server'));
  assert.deepEqual(await directory.newest(), CLUSTER);
  const storage = await directory.open(CLUSTER);
  await storage.close();
  const voter = { id: uuid(1), address: '10.0.0.1:45679', suffrage: 'voter' };
  const nonvoter = { id: uuid(2), address: '10.0.0.2:45679', suffrage: 'nonvoter' };
  assert.equal(storage.serverId, voter.id);
  // The clone turns each Buffer into a plain Uint8Array.
  assert.deepEqual(structuredClone(storage.restored), {
    hardState: { term: 3, votedFor: nonvoter.id },
    snapshot: {
      lastIndex: 4,
      lastTerm: 2,
      configuration: { servers: [voter] },
      configurationIndex: 1,
      data: Uint8Array.of(7),
    },
    entries: [
      { index: 5, term: 2, kind: 'command', data: Uint8Array.of(1, 2) },
      { index: 6, term: 3, kind: 'barrier', data: Uint8Array.of() },
      { index: 7, term: 3, kind: 'configuration', configuration: { servers: [voter, nonvoter] } },
    ],
  });
});

test("the leader's Lease and the cluster's Lease keep every field", () => {
  const { leader, cluster } = storedYaml('leases.yaml');
  const { claim, ...rest } = decodeLease(leader);
  assert.deepEqual(rest, {
    uid: 'uid-41',
    version: '41',
    holder: 'kv-0_a1',
    transitions: 3,
    peer: '10.0.0.1:45680',
    isTakenByProbe: true,
  });
  assert.deepEqual(parseClaim(claim), { cluster: CLUSTER.id, epoch: 2, term: 3 });
  assert.deepEqual(decodeClusterLease(cluster), {
    uid: 'uid-42',
    version: '42',
    cluster: CLUSTER,
    holder: 'kv-0_a1',
    suspectedBy: 'kv-1_b2',
  });
});

test('the changes in vault-versions are recognized, so none starts a second rollout', () => {
  const annotations = { 'pod.boostport.com/vault-versions': storedText('vault-versions.txt') };
  const annotation = readVersionsAnnotation({ annotations });
  const granted = { ...API, path: 'secret/shop/api', metadataPath: 'secret/metadata/shop/api' };
  assert.deepEqual(annotationLines(annotation), [
    versionChange(granted, API, true).id,
    certificateChange(WRITTEN_AT + 3_600_000).id,
    WAS_UNREADY_LINE,
  ]);
  assert.ok(listsUnversioned(annotation));
});

test('the record of revisions keeps its expiry, its pins and its failures', () => {
  const record = storedText('revisions.txt');
  const withApi = (version: number, createdAt: number) => [
    { path: 'secret/shop/api', version, createdAt },
    { path: 'secret/shop/flags', version: 0, createdAt: 0 },
  ];
  const pins = withApi(2, WRITTEN_AT - 1_000);
  const revisions = [
    {
      hash: '5d9c7b',
      template: 't1',
      versions: pins,
      pins,
      hasWorked: true,
      hasFailed: false,
      completedAt: WRITTEN_AT - 500,
    },
    {
      hash: '6f8d4c',
      template: 't2',
      versions: withApi(3, WRITTEN_AT),
      pins: [],
      hasWorked: false,
      hasFailed: true,
      completedAt: undefined,
    },
  ].map((revision) => ({ ...revision, release: 'r1', mounts: [] }));
  assert.deepEqual(parseRecord(record, WRITTEN_AT), {
    expiresAt: WRITTEN_AT + 86_400_000,
    workloads: new Map([['Deployment/web', revisions]]),
  });
  assert.deepEqual(pinnedVersions(record, '5d9c7b', WRITTEN_AT), pins);
});

test('an access file keeps every key, and its grants', () => {
  assert.deepEqual(
    loadOptions({ filename: '/git/access.yaml' }, () => storedText('access.yaml')),
    {
      kv: 'kv',
      folder: 'teams/{namespace}/prod',
      namespaces: ['shop', 'billing', 'team-*'],
      engines: { legacy: 1, 'teams/kv': 2 },
      grants: [
        { namespaces: ['shop', 'billing'], read: ['kv/shared/mail', 'legacy/pay/*'], write: [] },
        { namespaces: ['shop'], read: [], write: ['pki/issue/shop'] },
      ],
      cluster: 'prod',
      namespace: 'vault-controllers',
      registry: 'registry.example/team',
      podVaultAddr: 'https://vault.vault:8200',
      podVaultCacert: '/git/internal-ca.crt',
      podVaultServerName: 'vault.example.com',
      copyKeys: true,
      output: 'terraform',
    },
  );
});

const REPORTS = storedYaml('reports.yaml');
const CREDS = 'database/creds/shop';
const STATIC_ROLE = { reason: 'static-role', paths: ['database/static-creds/shop'] };
const REPORT = {
  vaultNamespace: 'team',
  replaceAfterSeconds: 57_600,
  versions: [
    API,
    { mount: 'secret/', name: 'shop/flags', version: 0, createdAt: 0, isOptional: true },
  ],
  isComplete: true,
};

test('a lease without seconds in a report is one that nothing follows', () => {
  const unfollowed = [{ reason: 'lease', paths: [CREDS] }, STATIC_ROLE];
  assert.deepEqual(parseVersions(REPORTS['alpha.5']), { ...REPORT, unfollowed });
});

test("a report keeps its leases, and a lease's digest still matches its ID", () => {
  const leases = { paths: [CREDS], seconds: 86_400 };
  const withLeases = { ...REPORT, unfollowed: [STATIC_ROLE], leases };
  assert.deepEqual(parseVersions(REPORTS['rc.3']), withLeases);
  const leaseMarks = [{ path: CREDS, digest: leaseDigest('made-up-lease') }];
  assert.deepEqual(parseVersions(REPORTS['rc.4']), { ...withLeases, leaseMarks });
});
