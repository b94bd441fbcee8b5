/** Decides whether another tool may still change a text. */

/** Matches a text that is not final: it has any tool's placeholder or an escape for Helm's --set, or it is encrypted. */
export const MAY_CHANGE = /[$<{\\]|[%@]\w+[%@]|(?<![A-Za-z\d])__\w+__|^(ENC)?\[|\bref\+\w+:/;

/** A template action or a substitution, which can span lines. `{{-` and `-}}` also join the adjacent line. */
const EXPRESSION = /(?:(?<!\s)\s+(?=\{\{-))?\{\{.*?(?:-\}\}\s*|\}\}|$)|\$\{[^}]*/gs;

/** Returns an annotation's lines as the pod will get them. A line that another tool may still change becomes empty. */
export function finalLinesOf(annotation: string): string[] {
  const written = annotation.replace(/\$\((POD_\w+|HOST_IP)\)/g, '$1').split('\n');
  const templates = written.map(ownTemplateIn);
  return written
    .map((line, index) => (templates[index] ? 'our template' : line))
    .join('\n')
    .replace(EXPRESSION, (expression) => expression.replace(/^/gm, '{'))
    .split('\n')
    .map((line, index) => (MAY_CHANGE.test(line) ? '' : (templates[index] ?? line)));
}

/** The wrapper that gets a template past Helm. */
const WRAPPED = /^([^{]*)\{\{ *`([^`]*)` *\}\}([^{]*)$/;
/** Helm and helmfile would fail on such a first action, so they don't evaluate the line. */
const READS_SECRET = /^[^{]*\{\{[^{}'"`]*(?<![\w.$])(secret|pkiCert) +"/;
/** The same with a typo in the function's name. */
const PRINTS_SECRET = /^[^{]*\{\{-? *with \w+ "[^"]*" *-?\}\}[^{]*\{\{-? *\.Data\./;
/** Argo CD replaces the parameters that it knows, such as `{{path.basename}}`, and leaves other actions alone. */
const PARAMETER = /\{\{ *(?!(else|end|break|continue)\b)[a-z_][^\s{}]* *\}\}/i;

/** Returns the line without its wrapper, if it has a template of ours and nothing for another tool. */
function ownTemplateIn(line: string): string | undefined {
  const unwrapped = line.replace(WRAPPED, '$1$2$3');
  const isOurs = READS_SECRET.test(unwrapped) || PRINTS_SECRET.test(unwrapped);
  const rest = unwrapped.replace(/\{\{|\$[a-z]/g, '');
  return isOurs && !(MAY_CHANGE.test(rest) || PARAMETER.test(unwrapped)) ? unwrapped : undefined;
}
