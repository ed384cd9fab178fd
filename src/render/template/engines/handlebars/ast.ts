/**
 * Constructors for the nodes of Handlebars' syntax tree that `makeStrict` inserts to route every access through a
 * checked helper.
 */

const UNSTRIPPED = { open: false, close: false };

/** A path that names a helper or a block parameter. Without parts, it refers to the current context. */
export function path(...parts: string[]): hbs.AST.PathExpression {
  return { ...withoutLocation('PathExpression'), data: false, depth: 0, parts, original: parts.join('.') };
}

export function dataPath(name: string): hbs.AST.PathExpression {
  return { ...withoutLocation('PathExpression'), data: true, depth: 0, parts: [name], original: `@${name}` };
}

export function numberLiteral(value: number): hbs.AST.NumberLiteral {
  return { ...withoutLocation('NumberLiteral'), value, original: value };
}

export function stringLiteral(value: string): hbs.AST.StringLiteral {
  return { ...withoutLocation('StringLiteral'), value, original: value };
}

/** `(helper locationId args…)`. */
export function call(
  helper: string,
  locationId: number,
  args: readonly hbs.AST.Expression[],
): hbs.AST.SubExpression {
  return {
    ...withoutLocation('SubExpression'),
    path: path(helper),
    params: [numberLiteral(locationId), ...args],
    ...noHash(),
  };
}

/** `{{helper locationId args…}}`, which replaces another mustache and keeps its whitespace control. */
export function mustache(
  original: hbs.AST.MustacheStatement,
  helper: string,
  locationId: number,
  arg: hbs.AST.Expression,
): hbs.AST.MustacheStatement {
  return {
    ...call(helper, locationId, [arg]),
    type: 'MustacheStatement',
    escaped: false,
    strip: original.strip ?? UNSTRIPPED,
  };
}

/**
 * Creates a node without a location. Handlebars would otherwise pass the location to every helper call, which costs
 * more than the call itself. Errors get their position from the call's `locationId`, an index into the `LocationTable`,
 * instead.
 */
export function withoutLocation<T extends string>(type: T): { type: T; loc: hbs.AST.SourceLocation } {
  return { type } as { type: T; loc: hbs.AST.SourceLocation };
}

function noHash(): { hash: hbs.AST.Hash } {
  return {} as { hash: hbs.AST.Hash };
}
