import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertFinds, examined } from '../support/installation/doctor.ts';
import { idle } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';

const home = await sharedInstallation({});
const controller = await home.controller();

test('a role that only a pod names is a warning, and fails the doctor only if --role names it', async () => {
  const pod = await home.pod({ role: 'mistyped', image: idle });
  await controller.says({ pod: pod.name, level: 'warn' });
  const { code, findings } = await examined(home);
  assertFinds(findings, /^warning vault\.role mistyped: /);
  assert.equal(code, 0, findings.join('\n'));
  const named = await examined(home, { args: ['--role', 'mistyped'] });
  assertFinds(named.findings, /^failed vault\.role mistyped: /);
});
