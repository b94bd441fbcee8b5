import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeHello,
  MAX_HELLO_BYTES,
  readHello,
} from '../../../../../src/controller/election/peer-port.ts';
import { hostPort, parseHostPort } from '../../../../../src/shared/base/ip.ts';

for (const host of ['10.0.0.1', '127.0.0.1', '::1', '2001:db8::7', '::ffff:10.0.0.1']) {
  test(`S41 the peer address of ${host} can be read back`, () => {
    assert.deepEqual(parseHostPort(hostPort(host, 45_680)), { host, port: 45_680 });
  });
}

const NO_ADDRESSES = [
  '',
  ':',
  '10.0.0.1',
  '10.0.0.1:',
  '10.0.0.1:0',
  '10.0.0.1:65536',
  '10.0.0.1:-1',
  '10.0.0.1:8e3',
  '10.0.0.1:80 ',
  '10.0.0.1:80\n',
  '10.0.0.256:80',
  '[10.0.0.1]:80',
  '::1:80',
  '[::1]',
  '[::1]80',
  '[fe80::1%eth0]:80',
  '[::1]:80:80',
  'localhost:80',
  'leader.example:80',
  'http://10.0.0.1:80',
];
for (const text of NO_ADDRESSES) {
  test(`S43 ${JSON.stringify(text)} is not a peer address`, () => {
    assert.equal(parseHostPort(text), undefined);
  });
}

test('S41 the longest hello can be read back', () => {
  const longest = `${'p'.repeat(253)}_${'u'.repeat(36)}`;
  assert.equal(readHello(encodeHello(longest))?.identity, longest);
  assert.ok(Buffer.byteLength(encodeHello(longest)) <= MAX_HELLO_BYTES);
});

for (const line of [
  '',
  'null',
  '[]',
  '{}',
  '{"identity":""}',
  '{"identity":1}',
  '{"identity":"a',
]) {
  test(`S43 ${JSON.stringify(line)} is not a hello`, () => {
    assert.equal(readHello(line), undefined);
  });
}
