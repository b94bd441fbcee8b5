/** cel-js parses the expressions, and has the functions and operators that `cel-functions.ts` doesn't. */
import { type ASTNode, Environment } from '@marcbachmann/cel-js';

const environment = new Environment({ unlistedVariablesAreDyn: true, enableOptionalTypes: true });

export function parse(expression: string): ASTNode {
  return environment.parse(expression).ast;
}

export type Handler = (a?: unknown, b?: unknown, c?: unknown) => unknown;

const operations = new Map<string, Handler>();

/**
 * @param expression its operands are named `a`, `b` and `c`
 * @throws Error if it uses a function that doesn't exist
 */
export function inLibrary(expression: string): Handler {
  return operations.getOrInsertComputed(expression, () => {
    const program = environment.parse(expression);
    const { error } = program.check();
    if (error) throw error;
    return (a, b, c) => program({ a, b, c });
  });
}
