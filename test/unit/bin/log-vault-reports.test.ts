import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logTokenReport } from '../../../src/bin/controller/log-reports.ts';
import type { TokenFailure, TokenReport } from '../../../src/vault/own-token/status.ts';
import { recordedLog } from '../../support/telemetry/recorded-log.ts';

const HOUR = 3_600_000;
const AWAY: TokenFailure = { kind: 'unavailable', detail: 'renew the token: HTTP 503' };
const accepted = { kind: 'accepted', ttlMs: HOUR, lifetimeMs: HOUR } as const;

const TOKEN_LINES: readonly [TokenReport, readonly string[]][] = [
  [{ ...accepted, limits: [], replaces: false }, ["info: the controller's token is valid for 1h"]],
  [
    { ...accepted, limits: ['may be used only 3 more times'], replaces: true },
    [
      'info: the controller has a new token, valid for 1h',
      "warn: the controller's token may be used only 3 more times",
    ],
  ],
  [
    { kind: 'renewed', ttlMs: HOUR, renewable: true, shrinks: false },
    ["debug: renewed the controller's token for 1h"],
  ],
  [
    { kind: 'renewed', ttlMs: 60_000, renewable: true, shrinks: true },
    ["warn: renewed the controller's token for 1m, less than usual: it is close to its max TTL"],
  ],
  [
    { kind: 'renewal-failed', failure: AWAY, leftMs: 90_000 },
    [
      "error: cannot renew the controller's token, which expires in 1m30s: renew the token: HTTP 503",
    ],
  ],
  [
    { kind: 'not-obtained', step: 'check', failure: AWAY, keepsCurrent: false },
    [
      "error: cannot check the controller's token: renew the token: HTTP 503; pods get no credentials until this works",
    ],
  ],
  [
    { kind: 'not-obtained', step: 'read', failure: AWAY, keepsCurrent: true },
    [
      "warn: cannot read the controller's token: renew the token: HTTP 503; the current token stays in use",
    ],
  ],
  [
    { kind: 'lost', how: 'expired', detail: '' },
    ["error: the controller's token has expired; pods get no credentials until there is a new one"],
  ],
  [
    { kind: 'lost', how: 'denied', detail: 'HTTP 403' },
    [
      "error: Vault has stopped accepting the controller's token (HTTP 403); pods get no credentials until there is a new one",
    ],
  ],
];

for (const [report, lines] of TOKEN_LINES) {
  test(`S30 the log says: ${lines[0]}`, () => {
    const log = recordedLog();
    logTokenReport(log.logger, report);
    assert.deepEqual(log.lines, lines);
  });
}

test('S30 each rule that a token breaks has its line, with the remedy', () => {
  const rules = [
    { wrong: 'has no TTL', remedy: 'vault token create' },
    { wrong: 'is not renewable', remedy: 'vault write' },
  ];
  for (const [keepsCurrent, end] of [
    [false, ''],
    [true, '; the current token stays in use'],
  ] as const) {
    const log = recordedLog();
    logTokenReport(log.logger, { kind: 'broken', rules, keepsCurrent });
    assert.deepEqual(log.lines, [
      `error: the controller's token has no TTL${end}`,
      `error: the controller's token is not renewable${end}`,
    ]);
    assert.deepEqual(
      log.written.map((line) => JSON.parse(line).remedy),
      ['vault token create', 'vault write'],
    );
  }
});
