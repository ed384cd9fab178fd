/**
 * Returns a partial's path relative to the templates directory, without `.hbs`, or an error if the name is invalid. A
 * valid path never leads out of the directory.
 */
export function partialName(node: hbs.AST.Expression): string | { readonly error: string } {
  if (node.type === 'SubExpression') {
    return { error: 'the name of a partial must be a literal, not a call, so that its file can be watched' };
  }
  const { data = false, original } = node as Partial<hbs.AST.PathExpression>;
  if (data || typeof original !== 'string') {
    return { error: 'a partial is named by its path under the templates directory, as in {{> dir/name}}' };
  }
  return validatePartialName(original);
}

/** Like {@link partialName}, for a name given as text. */
export function validatePartialName(text: string): string | { readonly error: string } {
  const name = text.endsWith('.hbs') ? text.slice(0, -'.hbs'.length) : text;
  const segments = name.split('/');
  if (segments.every((segment) => /^[A-Za-z0-9_.-]+$/.test(segment) && !/^\.+$/.test(segment))) return name;
  return {
    error: `${JSON.stringify(text)} is not a path under the templates directory: expected letters, digits, _, - and . between slashes`,
  };
}
