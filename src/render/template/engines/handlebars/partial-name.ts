/**
 * Returns the path below templates/ without `.hbs`, or what is wrong with the name. It can't lead out of the directory.
 */
export function partialName(node: hbs.AST.Expression): string | { readonly wrong: string } {
  if (node.type === 'SubExpression') {
    return { wrong: 'the name of a partial must be a literal, not a call, so that its file can be watched' };
  }
  const { data = false, original } = node as Partial<hbs.AST.PathExpression>;
  if (data || typeof original !== 'string') {
    return { wrong: 'a partial is named by its path under the templates directory, as in {{> dir/name}}' };
  }
  return checkedName(original);
}

/** Like {@link partialName}, for a name given as text. */
export function checkedName(text: string): string | { readonly wrong: string } {
  const name = text.endsWith('.hbs') ? text.slice(0, -'.hbs'.length) : text;
  const segments = name.split('/');
  if (segments.every((segment) => /^[A-Za-z0-9_.-]+$/.test(segment) && !/^\.+$/.test(segment))) return name;
  return {
    wrong: `${JSON.stringify(text)} is not a path under the templates directory: expected letters, digits, _, - and . between slashes`,
  };
}
