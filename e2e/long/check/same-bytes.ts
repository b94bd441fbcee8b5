/** One manifest with awkward values, for `check`, `run` and the node. */
import assert from 'node:assert/strict';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { Project } from './project.ts';
import { FILES_IN, type Manifests, type Values } from './rows.ts';

const TEXT = {
  QUOTES: 'say "hi", `id` and \\"bye\\" # no comment',
  LINES: '-----BEGIN-----\n\tsecond \\n line\n\n-----END-----\n',
  DOLLARS: `$HOME \${HOME} $(QUOTES) $$(LINES) $$ $&`,
  UNICODE: 'pässwörd e\u0301 密码 🔑\u00a0\u2028',
  SPACES: '  a=b  ',
  EMPTY: '',
};
/** The kubelet can't put this into a variable. */
const ONLY_IN_A_FILE = "\ufeffit's\r\nbinary\0";

const MANIFESTS: Manifests = {
  annotations: `
pod.boostport.com/vault-env: |
  QUOTES, LINES, DOLLARS, UNICODE, SPACES, EMPTY = ./text
  TEMPLATE = <{{ with secret "./text" }}{{ .Data.data.DOLLARS }}{{ end }}>
pod.boostport.com/vault-secrets: |
  text/ = ./text
  plain = ./file#plain
  decoded [base64] = ./file#encoded`,
  spec: 'volumes: [{ name: text, secret: { secretName: from-vault.text } }]',
  container: `
env:
  - { name: VIRTUAL, valueFrom: { secretKeyRef: { name: from-vault.text, key: LINES } } }
  - { name: COMPOSED, value: '$(DOLLARS)|$(VIRTUAL)|$$(UNICODE)' }
volumeMounts: [{ name: text, mountPath: /etc/app }]`,
  files: {
    'app.js': `${FILES_IN}
      const files = filesIn(process.env.CREDENTIALS_PATH, './');
      console.log(JSON.stringify({ ...process.env, ...Object.fromEntries(files) }));`,
  },
  input: 'web.yaml',
};

function textIn(folder: string): Values {
  return Object.fromEntries(
    Object.entries(TEXT).map(([key, value]) => [`${folder}/${key}`, value]),
  );
}

const WANTED: Values = {
  ...TEXT,
  TEMPLATE: `<${TEXT.DOLLARS}>`,
  VIRTUAL: TEXT.LINES,
  COMPOSED: `${TEXT.DOLLARS}|${TEXT.LINES}|$(UNICODE)`,
  ...textIn('./text'),
  './plain': ONLY_IN_A_FILE,
  './decoded': ONLY_IN_A_FILE,
};

export async function givesSameBytes(vault: OpenBao): Promise<void> {
  await using project = new Project(MANIFESTS);
  const file = { plain: ONLY_IN_A_FILE, encoded: Buffer.from(ONLY_IN_A_FILE).toString('base64') };
  await project.prepare(vault, { text: TEXT, file });

  const { verdict, report } = await project.check();
  assert.equal(verdict, 'passes', report);

  assert.equal(await project.tryOnNode({ ...WANTED, ...textIn('/etc/app') }), 'works');

  const app = `'${process.execPath}' --eval "$(cat app.js)"`;
  const seen = JSON.parse(
    await project.onLaptop(`kubernetes-vault run web.yaml -n shop -- ${app}`),
  );
  for (const [name, value] of Object.entries({ ...WANTED, ...textIn('./etc/app') }))
    assert.deepEqual({ [name]: seen[name] }, { [name]: value });
}
