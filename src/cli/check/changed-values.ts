/**
 * Notes the templates whose output can differ from that of 2.0.0, which rounded the numbers of `parseJSON`, let `multiply`
 * overflow, and replaced bytes that aren't text. The changelog sends users here before they upgrade.
 */
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Node, Operand, Pipe } from '../../pod/secrets/template/parse.ts';
import {
  parseTemplate,
  type Template,
  TemplateError,
} from '../../pod/secrets/template/template.ts';
import { hasSameContent, type Output } from '../../pod/secrets/write/outputs.ts';
import { text } from '../../shared/base/json.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { type Finding, note } from '../common/lint/finding.ts';
import { isVaultSecret } from '../common/model/vault-secrets.ts';
import { annotationsOf } from '../common/model/workloads.ts';

const MAY_CHANGE =
  'may give other digits than in 2.0.0, because parseJSON and multiply now keep numbers exact';
const CHANGES =
  'gives another value than in 2.0.0, because parseJSON and multiply now keep numbers exact: make sure that the app accepts it';
const TO_KEEP_ROUNDING =
  'The Secret changes when you upgrade its writer. To keep the old value, write parseJSONRounded in that upgrade, and undo that before a rollback';
const MAY_FAIL =
  "fails if the bytes that it decodes or slices aren't UTF-8 text, whereas 2.0.0 replaced such bytes";

interface TemplateFile extends PlannedFile {
  readonly source: { readonly kind: 'template'; readonly template: Template };
}

/** Without Vault, a template's functions show only that it could be affected. */
export function withPossibleChanges(checked: CheckedWorkload): CheckedWorkload {
  const notes = templatesIn(checked.files).flatMap((file) =>
    possibleChanges(file.source.template).map((change) =>
      noteOn(checked, file, `${change}: add --vault to find out`),
    ),
  );
  return { ...checked, findings: [...checked.findings, ...notes, ...injectorNotes(checked)] };
}

/** Renders each template that could be affected with both kinds of numbers. */
export async function actualChanges(
  checked: CheckedWorkload,
  render: (files: readonly PlannedFile[]) => Promise<Output[]>,
): Promise<Finding[]> {
  const notes = injectorNotes(checked);
  const isOfChart = checked.entries !== undefined && !isVaultSecret(checked.original);
  for (const file of templatesIn(checked.files)) {
    const possible = possibleChanges(file.source.template);
    if (possible.length === 0) continue;
    const template = { ...file.source.template, roundsNumbers: true };
    const [now, before] = await render([file, { ...file, source: { kind: 'template', template } }]);
    if (now === undefined || before === undefined) continue;
    if (now.error) notes.push(...possible.map((change) => noteOn(checked, file, change)));
    else if (!before.error && !hasSameContent(now, before))
      notes.push(noteOn(checked, file, isOfChart ? `${CHANGES}. ${TO_KEEP_ROUNDING}` : CHANGES));
  }
  return notes;
}

/** The check doesn't render the Vault Agent Injector's templates, even with Vault. Their numbers stay as they were. */
function injectorNotes({ workload, isServed, locate }: CheckedWorkload): Finding[] {
  const annotations = annotationsOf(workload.pod);
  if (isServed || ANNOTATION.agentAnnotations in annotations) return [];
  return Object.entries(annotations)
    .filter(([key]) => key.startsWith('vault.hashicorp.com/agent-inject-template-'))
    .filter(([, source]) => mayFail(text(source) ?? ''))
    .map(([key]) => ({
      ...note(`the template in ${key} ${MAY_FAIL}`),
      origin: locate.annotation(key),
    }));
}

function mayFail(source: string): boolean {
  try {
    return flowIn(parseTemplate(source)).reachesText;
  } catch (error) {
    // The Injector keeps an app whose template has a function that we lack.
    if (error instanceof TemplateError) return false;
    throw error;
  }
}

function noteOn({ locate }: CheckedWorkload, { path }: PlannedFile, change: string): Finding {
  return { ...note(`the template for ${path} ${change}`), origin: locate.output(path) };
}

function templatesIn(files: readonly PlannedFile[]): TemplateFile[] {
  return files.flatMap((file) => {
    const { source } = file;
    if (source.kind === 'variables') return templatesIn(source.variables);
    if (source.kind === 'volume') return templatesIn(source.files);
    return source.kind === 'template' ? { ...file, source } : [];
  });
}

function flowIn({ nodes }: Template): BinaryFlow {
  const flow = new BinaryFlow();
  // In a loop, a variable can be used above the place where it is assigned.
  flow.visit(nodes, false);
  flow.visit(nodes, false);
  return flow;
}

function possibleChanges(template: Template): string[] {
  const flow = flowIn(template);
  const hasNumbers = flow.called.has('parseJSON') || flow.called.has('multiply');
  return [
    ...(hasNumbers && !template.roundsNumbers ? [MAY_CHANGE] : []),
    ...(flow.reachesText ? [MAY_FAIL] : []),
  ];
}

const MAKES_BINARY = /^(?:base64Decode|slice)$/;
const REQUIRES_TEXT = /^(?:to[A-Z]\w*|parseJSON\w*|sprig_quote|textFields|secret|pkiCert)$/;
/** These return text, a number or a boolean for any bytes. */
const ENDS_BINARY = /^(?:base64Encode|sha256Hex|urlquery|len|not|eq|ne|[lg][te]|in|contains)$/;

/** Follows the values that may be binary through a template. Its methods return whether their result may be binary. */
class BinaryFlow {
  readonly called = new Set<string>();
  /** Whether such a value is passed to a function that requires text. */
  reachesText = false;
  readonly #binaryVariables = new Set<string>();

  visit(nodes: readonly Node[], isDotBinary: boolean): void {
    for (const node of nodes) {
      if (!('pipe' in node)) continue;
      const isBinary = this.#pipe(node.pipe, isDotBinary);
      if (!('body' in node)) continue;
      this.visit(node.body, node.kind === 'if' ? isDotBinary : isBinary);
      this.visit(node.otherwise, isDotBinary);
    }
  }

  #pipe({ commands, variables }: Pipe, isDotBinary: boolean): boolean {
    let isBinary = false;
    for (const command of commands) {
      const binaries = command.map((operand) => this.#operand(operand, isDotBinary));
      isBinary ||= binaries.includes(true);
      const [first, second] = command;
      if (first.kind === 'function') isBinary = this.#call(first.name, second, isBinary);
    }
    if (isBinary) for (const name of variables) this.#binaryVariables.add(name);
    return isBinary;
  }

  #call(name: string, firstArgument: Operand | undefined, getsBinary: boolean): boolean {
    this.called.add(name);
    const quotes = name === 'printf' && mayQuote(firstArgument);
    if (getsBinary && (quotes || REQUIRES_TEXT.test(name))) this.reachesText = true;
    return MAKES_BINARY.test(name) || (getsBinary && !ENDS_BINARY.test(name));
  }

  #operand(operand: Operand, isDotBinary: boolean): boolean {
    if (operand.kind === 'pipe') return this.#pipe(operand.pipe, isDotBinary);
    if (operand.kind === 'variable') return this.#binaryVariables.has(operand.name);
    return operand.kind === 'dot' && isDotBinary;
  }
}

function mayQuote(format: Operand | undefined): boolean {
  const literal = format?.kind === 'value' ? format.value : undefined;
  return typeof literal !== 'string' || /%[-\d]*q/.test(literal);
}
