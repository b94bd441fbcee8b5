/**
 * Every shell block can be pasted into bash, and into an interactive zsh, which is the default on macOS. This test reads the
 * blocks, so it needs no zsh. test/site/pasting.test.ts runs them in both shells.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { RELEASE_ARCHIVE, shellBlocks } from '../../support/docs/shell-blocks.ts';

const HERE_DOCUMENT = /<<-?(['"]?)(\w+)\1(.*\n)[\s\S]*?^\2$/gm;

/** Separates what the shell reads without quotes from what is between double quotes. It drops what is taken literally. */
function byQuoting(commands: string): { bare: string; quoted: string } {
  const parts = { bare: '', quoted: '' };
  const open: string[] = [];
  const text = commands.replace(HERE_DOCUMENT, '$3');
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    const isQuoted = open.at(-1) === '"';
    let kept = character;
    if (character === '\\') {
      kept = text[++at] === '\n' ? ' ' : '_';
    } else if (character === "'" && !isQuoted) {
      at = text.includes("'", at + 1) ? text.indexOf("'", at + 1) : text.length;
      kept = '_';
    } else if (character === (isQuoted ? '"' : ')')) {
      open.pop();
    } else if (character === '"' || (character === '(' && (!isQuoted || text[at - 1] === '$'))) {
      open.push(character);
    }
    parts[isQuoted ? 'quoted' : 'bare'] += kept;
  }
  return parts;
}

function problemsOf(commands: string): string[] {
  const { bare, quoted } = byQuoting(commands);
  const words = bare.replace(RELEASE_ARCHIVE, '_').replace(/\$\{[^}]*\}|\$[?#]/g, '$_');
  // No shell splits the value of an assignment.
  const used = bare.replace(/^ *\w+=\S*$/gm, '');
  const expanded = `${bare}\n${quoted}`;
  const lists = [...commands.matchAll(/\b(\w+)=(?:'[^'\n]* [^'\n]*'|"[^"\n]* [^"\n]*"|\$\()/g)];
  const found = {
    'a comment, which zsh passes as arguments': /(?:^|\s)#/.test(words),
    'a glob, on which zsh fails without a match': /[*?]|\[\S*\]/.test(words),
    'a !, which recalls an earlier command': /![^\s=("]/.test(expanded),
    'a =word, which zsh replaces with a path': /(?:^|\s)=[^\s=]|\s==\s/.test(words),
    'a placeholder that is a redirection': /<[\w-]+>/.test(words),
    'a variable whose words zsh does not split':
      /\bfor \w+ in [^;\n]*\$[\w{]/.test(bare) ||
      lists.some(([, name]) => new RegExp(`\\$\\{?${name}\\b`).test(used)),
    'a modifier or subscript of zsh after a variable': /\$\w+(?::[aAcehlPqQrstu&]|\[)/.test(
      expanded,
    ),
    'a variable that is special in zsh':
      /(?:^|\s|\bfor )(?:path|status|argv|options|commands)(?:=\S*$| in )/m.test(bare),
  };
  return Object.entries(found)
    .filter(([, isFound]) => isFound)
    .map(([problem]) => problem);
}

const blocks = shellBlocks();

test('bash can parse every shell block', () => {
  assert.ok(blocks.length > 100);
  const parses = (input: string) => spawnSync('bash', ['-n'], { input }).stderr.length === 0;
  // One process is enough unless a block is wrong.
  if (parses(blocks.map(({ commands }) => `{\n${commands}}\n`).join(''))) return;
  assert.fail(
    blocks
      .filter(({ commands }) => !parses(commands))
      .map(({ place }) => place)
      .join(' '),
  );
});

test('every shell block means the same in an interactive zsh', () => {
  const problems = blocks.flatMap(({ place, commands }) =>
    problemsOf(commands).map((problem) => `${place} has ${problem}`),
  );
  assert.deepEqual(problems, []);
});

test('each difference between the shells is found', () => {
  for (const commands of [
    'make push # or arm64',
    '# First\nmake',
    'helm install --set list[0]=a',
    'curl https://vault.example/v1/sys/health?standbyok=true',
    'echo "$(ls *.yaml)"',
    'echo "done!now"',
    'echo =ls',
    'kubectl logs <pod>',
    'flags="-n shop"\nkubectl $flags get pods',
    'for name in $NAMES; do echo "$name"; done',
    'docker push "$IMAGE:latest"',
    'path=secret/db',
  ]) {
    assert.equal(problemsOf(commands).length, 1, commands);
  }
});

test('quotes and here-documents protect their text', () => {
  for (const commands of [
    `echo 'a # b * !c' "d # e * $(echo '?')" f#g \\*`,
    'cat <<EOF\nlist: [a] # comment\nEOF',
    '[ "$a" = no ] && kubectl get pods -l a!=b',
  ]) {
    assert.deepEqual(problemsOf(commands), [], commands);
  }
});
