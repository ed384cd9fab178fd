/** The mistakes in a name that show before the render, and the advice for them. */
import { keyArgument } from '../../functions/key-arguments.ts';
import { looksLikeVariable } from '../../variable-names.ts';
import { ESCAPE_ADVICE, isGoVariable } from './foreign-tags.ts';
import { isScoped, type ResolvedName } from './names.ts';
import { type Frame, ROOT, TRAITS } from './static-types.ts';
import { VARIABLES } from './variables.ts';

const LOOP_VARIABLE = /^(index|key|first|last)$/;

/** Returns the error for a name that can't have a value at its position, whatever the keys are. */
export function mistakeInName(
  { node, first, isParam }: ResolvedName,
  { contexts }: Frame,
): string | undefined {
  const text = node.original;
  if (node.data) return mistakeInVariable(first, text, contexts);
  if (!isScoped(node) && keyArgument(first) !== undefined && text.startsWith(`${first}/`))
    return `put the key in quotes, as in {{${first} "${text.slice(first.length)}"}}`;
  if (isParam) return undefined;
  if (node.depth >= contexts.length && contexts.at(-1) === ROOT)
    return `${text} leaves the template: only {{#each}} and {{#with}} add a level`;
  return shellSyntaxIn(text);
}

function mistakeInVariable(variable: string, text: string, contexts: Frame['contexts']): string | undefined {
  if (!VARIABLES.includes(variable)) return `unknown @${variable}: there are @${VARIABLES.join(' @')}`;
  if (LOOP_VARIABLE.test(variable) && contexts.every(({ key }) => key !== undefined))
    return `${text} is absent here: it exists only inside {{#each}}`;
  return undefined;
}

/** Returns the error for a name such as `$PORT` or `PORT:-80`. */
function shellSyntaxIn(text: string): string | undefined {
  const [, variable = '', fallback] = /^\$?(\w+)(?::-(.*))?$/.exec(text) ?? [];
  if (variable === text || !looksLikeVariable(variable)) return undefined;
  const form = fallback === undefined ? variable : `{{default "${fallback}" ${variable}}}`;
  return `${text} is the syntax of a shell: write ${form}`;
}

/** Returns the advice for a name that the current block lacks, such as where to find it, or ''. */
export function adviceForName(name: hbs.AST.PathExpression, { contexts, params }: Frame): string {
  const [first = ''] = name.parts;
  if (isGoVariable(name.original)) return ESCAPE_ADVICE;
  if (isScoped(name) || params.has(first)) return '';
  const levels = contexts.findIndex(({ type }) => TRAITS[type]?.fields?.includes(first));
  if (levels > 0) return `: for that of the enclosing block write ${'../'.repeat(levels)}${name.original}`;
  return levels < 0 && (name.parts.length > 1 || looksLikeVariable(first))
    ? `: for a key write @root.${name.original}`
    : '';
}
