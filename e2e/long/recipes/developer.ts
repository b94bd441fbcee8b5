import assert from 'node:assert/strict';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { admitDeveloper } from '../../support/developer.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { type Passage, passage, Reader } from '../../support/reader.ts';
import { guide } from '../../support/shop.ts';

/** A reader who types this namespace wherever a page says `shop`. */
export function readerIn(namespace: string, admin: Reader): Reader {
  const reader = new Reader(admin);
  reader.substitutes(/\bshop\b/g, namespace);
  return reader;
}

/** Creates a namespace, and a reader who has only `edit` there, and in Vault only the developers' policy. */
export async function developerOf(namespace: string, admin: Reader): Promise<Reader> {
  const reader = readerIn(namespace, admin);
  await kubectl('create', 'namespace', namespace);
  await reader.types(guide('how-to/access', 'Write a Vault policy for developers'));
  reader.vaultToken = await reader.typed(
    'vault token create -policy=shop-developers -no-default-policy -field=token',
  );
  await admitDeveloper(reader, namespace);
  return reader;
}

/** Types a section, whose output must end as the page shows. */
export async function follow(reader: Reader, section: Passage): Promise<void> {
  const shown = blocksIn(passage(section), 'text')[0]?.trimEnd() ?? assert.fail('no output');
  assert.equal((await reader.types(section)).trimEnd().slice(-shown.length), shown);
}

/** The last command of a section, which shows the result. */
export function checkOf(section: Passage): string {
  return blocksIn(passage(section), 'sh').at(-1)?.trimEnd().split('\n').at(-1) ?? assert.fail();
}

export async function soon(what: string, probe: () => Promise<unknown>): Promise<void> {
  await eventually(what, probe, 150_000, 3_000);
}

export function soonPrints(reader: Reader, command: string, text: string): Promise<void> {
  return soon(`${command} prints ${text}`, async () =>
    (await reader.typed(command)).includes(text),
  );
}

/** Saves a file of deploy/examples to which a page links, under the same name. */
export function savesExample(reader: Reader, name: string): void {
  reader.writes(name, passage({ page: `deploy/examples/${name}` }));
}
