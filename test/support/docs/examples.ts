/** Finds the examples in a page of the manual that ask for secrets, and the access files that the page shows. */
import { isScalar, parseAllDocuments, visit } from 'yaml';
import { parseLines, parseSecrets } from '../../../src/pod/secrets/plan/grammar.ts';
import { parseVariableLine } from '../../../src/pod/secrets/plan/variable-line.ts';
import { inFolder, type SecretRequest } from '../../../src/pod/secrets/read/request.ts';
import { parseTemplate } from '../../../src/pod/secrets/template/template.ts';

export interface Example {
  readonly kind: 'files' | 'variables' | 'template' | 'from-vault';
  readonly text: string;
  /** The namespace that the example's block names, or `shop`. */
  readonly namespace: string;
  /** The whole code block or code span in which the example stands. */
  readonly code: string;
}

type Found = Pick<Example, 'kind' | 'text'>;

const FENCE = /^( *)```(\w*)\n(.*?)^\1```$/gms;
/** Blocks in these languages hold a program's output or Vault's own settings, and no examples. */
const OTHER_LANGUAGES = ['text', 'json', 'hcl', 'terraform', 'mermaid'];
/** Matches a line without its annotation, as in a table. A placeholder in capitals, such as `A = PATH`, does not match. */
const LOOSE_LINE =
  /^[\w./-]+(?:, \w+)* (?:\[.*?\] )?= (?:[a-z][\w-]*\/|.*\{\{.*\b(?:secret|pkiCert) ")/;
/** Finds a line in a command or in flow style, as in `VAULT_SECRETS='LINE'`, `'…/vault-env=LINE'` and `value: "LINE"`. */
const IN_QUOTES =
  /\b(?:VAULT_SECRETS=['"]|value: ['"]|vault-[a-z-]+(?:"?: ?['"]|=['"]?))(.+?)['"](?:[\s,}]|$)/;
const READS_SECRET = /\{\{[^}]*\b(?:secret|pkiCert) "[a-z]/;
const PLACEHOLDER = /\bPATH\b|…/;

/** The code blocks and code spans of a page. A diff counts as the text after the change. */
function codeIn(page: string): string[] {
  const blocks = [...page.matchAll(FENCE)].flatMap(([, indent = '', language = '', code = '']) => {
    if (OTHER_LANGUAGES.includes(language)) return [];
    const lines = code.split('\n').map((line) => line.slice(indent.length));
    if (language !== 'diff') return lines.join('\n');
    return lines.flatMap((line) => (line.startsWith('-') ? [] : line.slice(1))).join('\n');
  });
  const spans = [...page.replace(FENCE, '').matchAll(/(`+)(.+?)\1(?!`)/gs)];
  return [...blocks, ...spans.map(([, , code = '']) => code.replaceAll('\\|', '|'))];
}

/** Finds the values of annotations, and the templates of a ConfigMap. Their lines count even if they are malformed. */
function valuesIn(code: string): Found[] {
  const found: Found[] = [];
  for (const document of parseAllDocuments(code)) {
    if (document.errors.length > 0) continue;
    visit(document, {
      Pair(_, { key, value }) {
        if (!isScalar(key) || !isScalar(value) || typeof value.value !== 'string') return;
        // Helm removes this protection from a template in a chart's values.
        const [name, text] = [String(key.value), value.value.replace(/\{\{`|`\}\}/g, '')];
        if (name.endsWith('vault-env')) found.push({ kind: 'variables', text });
        else if (/vault-(as-secret|secrets)$/.test(name)) found.push({ kind: 'files', text });
        else if (READS_SECRET.test(text) && !LOOSE_LINE.test(text))
          found.push({ kind: 'template', text });
      },
    });
  }
  return found;
}

/** Finds lines and templates in a table or a shell command, and in any other place where no YAML key announces them. */
function looseLinesIn(code: string): Found[] {
  return code.split('\n').flatMap((line): Found[] => {
    const [, quoted] = IN_QUOTES.exec(line) ?? [];
    const text = quoted ?? line.replace(/^\s*(?:value: |\S*vault-[a-z-]+: )?/, '');
    if (LOOSE_LINE.test(text))
      return [{ kind: /^\w+, |^[A-Z_]+ /.test(text) ? 'variables' : 'files', text }];
    return line === code && READS_SECRET.test(text) ? [{ kind: 'template', text }] : [];
  });
}

export function examplesIn(page: string): Example[] {
  return codeIn(page).flatMap((code) => {
    const [, namespace = 'shop'] = /(?:\bnamespace:| -n) ([a-z][a-z\d-]*)/.exec(code) ?? [];
    const values = valuesIn(code);
    const isNew = ({ text }: Found) => !values.some((value) => value.text.includes(text));
    const loose = looseLinesIn(code.replace(/\{\{`|`\}\}/g, '')).filter(isNew);
    const names = (code.match(/\bfrom-vault\.(?!md\b)[a-z](?:[a-z\d.-]*[a-z\d])?/g) ?? []).map(
      (text): Found => ({ kind: 'from-vault', text }),
    );
    return [...values, ...loose, ...names]
      .filter(({ text }) => !PLACEHOLDER.test(text))
      .map((found) => ({ ...found, namespace, code }));
  });
}

/** The blocks of a page that are an access file, a part of one, or a command that writes one. */
export function accessFilesIn(page: string): string[] {
  return codeIn(page)
    .map((code) => /<<EOF\n(.*?\n)EOF/s.exec(code)?.[1] ?? code)
    .filter((code) => /^(?:grants|folder):.*\n/m.test(code));
}

/**
 * Parses an example as the init container does, and returns what it asks Vault for.
 * @param folder the path of the namespace's folder
 * @throws Error if the example is malformed
 */
export function requestsOf(example: Example, folder: string): SecretRequest[] {
  return parseExample(example).flatMap((request) => inFolder(request, folder) ?? []);
}

function parseExample({ kind, text, namespace }: Example): SecretRequest[] {
  if (kind === 'from-vault')
    return [{ path: text.replace('from-vault.', './'), query: '', args: undefined }];
  const expanded = text
    .replace(/\$\(POD_NAMESPACE\)|\bNAMESPACE\b/g, namespace)
    .replace(/\$\((?:POD|HOST)_\w+\)/g, 'web');
  if (kind === 'template') return [...parseTemplate(expanded).requests];
  const { files, problems } =
    kind === 'files'
      ? parseSecrets(expanded, '{{', { setting: 'vault-folder', reserved: [] })
      : parseLines(expanded, 'variable', parseVariableLine);
  if (problems.length > 0)
    throw new Error(`${text.trim()}: ${problems.map(({ problem }) => problem).join('; ')}`);
  return files.flatMap(({ source }) =>
    source.kind === 'secret' ? source.request : parseTemplate(source.text).requests,
  );
}
