import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeReport } from '../../../../../../src/controller/raft/gossip/node/node-deps.ts';
import { fewerIfBrief } from '../../../../../support/brief.ts';
import { LOOPBACK } from '../../../../../support/raft/gossip/live-node.ts';
import { seededRandom } from '../../../../../support/seeded-random.ts';
import { recorded } from '../wire/recorded.ts';
import { aStranger, aVictim, ENVELOPE, requireWell, sealedBytes } from './rig.ts';

/** `FUZZ=1000000 SEED=7 tools/node --test test/unit/controller/raft/gossip/node/fuzz.test.ts` runs more packets, or others. */
const PACKETS = Number(process.env['FUZZ'] ?? fewerIfBrief(4_000));
const SEED = Number(process.env['SEED'] ?? 1);
/** The receive buffer is small. */
const AT_ONCE = 16;

const BODIES: readonly Uint8Array[] = [
  ...Object.values(recorded.messages),
  ...Object.values(recorded.serf).map((message) => Uint8Array.of(8, ...message)),
];

for (const { title, envelope } of [
  { title: 'in plain', envelope: { label: '', keyring: undefined } },
  { title: 'encrypted by our key', envelope: ENVELOPE },
]) {
  test(`${PACKETS / 2} damaged packets ${title} do not harm a member`, async (t) => {
    let dropped = 0;
    // Only counted, because a million errors take gigabytes.
    const report = ({ kind }: NodeReport) => {
      if (kind === 'dropped') dropped += 1;
    };
    // Damaged packets contain members at random addresses, which must not get packets.
    const victim = await aVictim(t, envelope, { rules: { mostMembers: 1 }, report });
    const udp = await aStranger(t);
    const random = seededRandom(SEED);
    for (let count = 0; count < PACKETS / 2; count += 1) {
      const body = BODIES[Math.floor(random() * BODIES.length)] ?? new Uint8Array();
      udp.send(sealedBytes(damaged(body, random), envelope), victim.endpoint.port, LOOPBACK);
      if (count % AT_ONCE === 0) await new Promise((isRead) => setImmediate(isRead));
    }
    await requireWell(t, victim, envelope);
    assert.ok(dropped > PACKETS / 20);
  });
}

/** Changes about one byte in 16. */
function damaged(bytes: Uint8Array, random: () => number): Uint8Array {
  return bytes.map((byte) => (random() < 1 / 16 ? Math.floor(random() * 256) : byte));
}
