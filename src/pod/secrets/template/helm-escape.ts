/**
 * A template that reads from Vault, and is quoted to get it past Helm, in a chart that doesn't evaluate it. It is valid, and
 * prints its own text. The admission policy has the same expression for lines.
 */
const HELM_ESCAPE =
  /\{\{-?\s*(printf +)?(`[^`]*|"[^"]*)\{\{(["`] *\}\})?([^`{}]*[ (=])?((secret|pkiCert) +[\\"($]|env +\\?"VAULT_|\.Data\.)/;

/** Follows the name of the line or template. */
export const STILL_ESCAPED =
  "is still escaped for Helm, so the app would get the template's text: remove the escape, such as {{` and `}}. If you do want that text, make print the only word before its opening quote";

export function isEscapedForHelm(template: string): boolean {
  return HELM_ESCAPE.test(template);
}
