/** The syntax of a name such as `../a.b` or `@root.a`: where it starts, and which fields follow. */
import type { Path } from './paths.ts';
import { pathNode } from './sites.ts';
import { type Frame, type Known, ROOT, UNKNOWN } from './static-types.ts';

export interface ResolvedName {
  readonly node: hbs.AST.PathExpression;
  /** The first part of the name; '' for `this` or `..` alone. */
  readonly first: string;
  readonly start: Exclude<Path['start'], 'lookup'>;
  /** Whether `first` is a block parameter. */
  readonly isParam: boolean;
  /** What is known about the value at the start. */
  readonly origin: Known;
  /** The parts that follow the start. */
  readonly fields: readonly string[];
}

/** Decides whether a name starts at a variable, a block parameter or a context. */
export function resolveName(node: hbs.AST.PathExpression, { params, contexts }: Frame): ResolvedName {
  const [first = '', ...rest] = node.parts;
  const name = { node, first, isParam: false };
  if (node.data) return { ...name, start: 'named', origin: first === 'root' ? ROOT : UNKNOWN, fields: rest };
  const param = isScoped(node) ? undefined : params.get(first);
  if (param !== undefined) return { ...name, start: 'named', isParam: true, origin: param, fields: rest };
  const start = isScoped(node) ? 'this' : 'implicit';
  return { ...name, start, origin: contexts[node.depth] ?? UNKNOWN, fields: node.parts };
}

/** In Handlebars, a literal in the place of a name is a name, as in `{{"a b"}}`. */
export function asPath(node: hbs.AST.Expression): hbs.AST.PathExpression {
  if (node.type === 'PathExpression') return node as hbs.AST.PathExpression;
  const name = String((node as hbs.AST.StringLiteral).original);
  return { ...pathNode([name], name), loc: node.loc };
}

/** Whether a name begins with `this`, `.` or `..`, and so means data. In `[this]`, the word is a field. */
export function isScoped({ original, parts }: hbs.AST.PathExpression): boolean {
  return original.length > parts.join('.').length;
}

/** Whether a name is a single word, and so may mean a function. */
export function isBare(name: hbs.AST.PathExpression): boolean {
  return name.parts.length === 1 && !isScoped(name);
}
