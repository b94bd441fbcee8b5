import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import manifest from '../../../../package.json' with { type: 'json' };
import { IMAGES } from '../../../../tools/images/programs.ts';
import { removeFolder } from '../../../../tools/images/remove-folder.ts';
import { copySources } from '../../../../tools/release/copied-checkout.ts';
import { type UnpackedImage, unpackImage } from '../../../support/images/built-images.ts';
import { contained } from '../../../support/images/contained.ts';
import { plainEngine } from '../../../support/images/plain-engine.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { within } from '../../../support/until.ts';

const CHECKOUT = join(import.meta.dirname, '../../../..');

const folder = new ScratchFolder('docker-build');
const images: UnpackedImage[] = [];

before(async () => {
  const checkout = folder.file('checkout');
  mkdirSync(checkout);
  await copySources(CHECKOUT, checkout);
  const engine = await plainEngine(folder.path);
  for (const { name, target } of IMAGES) {
    await engine.call(['build', '--target', target, '--tag', `localhost/${target}`, '.'], checkout);
    const archive = folder.file(`${name}.tar`);
    await engine.call(['push', '--quiet', `localhost/${target}`, `docker-archive:${archive}`]);
    images.push(await unpackImage(name, archive, folder.path));
  }
  // Every user must be able to read it.
  chmodSync(folder.path, 0o755);
});

after(() => {
  removeFolder(folder.path);
  folder.remove();
});

for (const { name } of IMAGES) {
  test(`one command builds the image ${name} from the sources, and its program runs`, async () => {
    const image = images.find((one) => one.name === name);
    assert.ok(image);
    const program = contained(image, { args: ['version'] });
    assert.equal(await within('it has ended', program.ended, 30_000), 0, program.printed);
    assert.equal(program.printed, `${manifest.version}\n`);
  });
}

test('images that are built one after another share the layer with Node', () => {
  const [shared] = images.flatMap(({ layers }) => layers.slice(0, 1));
  assert.deepEqual(
    images.map(({ layers }) => [layers[0], layers.length]),
    IMAGES.map(() => [shared, 2]),
  );
});

test('the programs in the images are those of make build', () => {
  const withoutFirstLine = (file: string) => readFileSync(file, 'utf8').replace(/^#!.*/, '');
  for (const { name, root } of images) {
    const [built, own] = [join(root, `app/${name}.mjs`), join(CHECKOUT, `dist/${name}.mjs`)];
    assert.ok(withoutFirstLine(built) === withoutFirstLine(own), name);
  }
});
