import { Traced } from '../../values.ts';
import { type Data, Scope, type TracedData } from './data.ts';
import { adviceForName, mistakeInName } from './name-mistakes.ts';
import { type ResolvedName, resolveName } from './names.ts';
import { acceptsGroup, follow, isRequired, type Need, type Path } from './paths.ts';
import type { Evaluate, Program } from './run.ts';
import { type Expression, pathNode, type Sites } from './sites.ts';
import { type Frame, type Known, knownField, ROOT } from './static-types.ts';

/** Compiles the names of one file that mean data, and records which keys and values they read. */
export class PathCompiler {
  readonly #sites: Sites;
  /** The names that were read from outside their block, each after the ID of that block's context. */
  readonly #outerNames = new Set<string>();

  constructor(sites: Sites) {
    this.#sites = sites;
  }

  compile(node: hbs.AST.PathExpression, frame: Frame, need: Need): Expression {
    const name = resolveName(node, frame);
    const mistake = mistakeInName(name, frame);
    if (mistake !== undefined) this.#sites.fail(node, mistake);
    const known = this.#followFields(name, frame);
    frame.usage.add(acceptsGroup(need) ? 'whole' : 'single', known.id);
    const sources = known.id === undefined ? [] : [known.id];
    const path = this.#pathOf(name, known, frame, need);
    return { node, text: node.original, known, sources, ...evaluationOf(name, path) };
  }

  /** Returns what is known about the value of a name. Fails if one of its fields can't exist. */
  #followFields({ node, origin, fields }: ResolvedName, frame: Frame): Known {
    let known = origin;
    let { key, id } = origin;
    for (const field of fields) {
      frame.usage.add('field', id);
      if (id !== undefined) id += `/${field}`;
      const next = knownField(known, field);
      if (typeof next === 'string') this.#sites.fail(node, next + adviceForName(node, frame));
      known = next;
      key = known.key ?? key;
    }
    if (key && fields.length > 0) this.#sites.addKey(node, key);
    return { ...known, id };
  }

  /** Returns what a render needs to follow the name, and to explain an absent value. */
  #pathOf(name: ResolvedName, { key, id }: Known, frame: Frame, need: Need): Path {
    const { node, first, start, fields } = name;
    const overridesOuter = this.#watchPlacement(name, frame);
    return {
      text: node.original,
      fields,
      start,
      need,
      alternatives: () => [...frame.params.keys()],
      isLiteralKey: key !== undefined,
      needsEntries: () => frame.usage.has('list', id) || frame.usage.has('field', id),
      needOfLoops: () => frame.needOfLoops?.(id),
      ...(!isRequired(need) && { overridesOuter, isUnusedOutside: () => isUnusedOutside(first, frame) }),
    };
  }

  /** Returns `Path.overridesOuter`, or undefined if the name leaves no doubt about where it is looked up. */
  #watchPlacement(
    { node: { depth }, start, fields }: ResolvedName,
    { contexts }: Frame,
  ): Path['overridesOuter'] {
    const entry = `${contexts[0]?.id} ${fields.join('/')}`;
    if (start === 'named' || depth > 0) this.#outerNames.add(entry);
    if (start === 'named' || fields.length === 0 || contexts[depth] === ROOT) return undefined;
    if (depth > 0) return () => false;
    return start === 'this' ? undefined : () => this.#outerNames.has(entry);
  }
}

/** Handlebars resolves the start of a name, unless that is the current context. `follow` does the rest. */
function evaluationOf(
  { node: { data, depth }, first, start, isParam }: ResolvedName,
  path: Path,
): Pick<Expression, 'params' | 'evaluate' | 'traced' | 'hasOwnBreak'> {
  if (start !== 'named' && depth === 0)
    return {
      params: [],
      evaluate: (run) => follow(run, run.scope.data, path),
      traced: (run) => run.scope.traced(path.fields, follow(run, run.scope.data, path)),
    };
  // Handlebars would take `@item` for a block parameter `item`, unless it begins with a dot.
  const head = { ...pathNode(start === 'named' ? [first] : [], isParam ? 'param' : '.'), data, depth };
  const evaluate: Evaluate = (run, [resolved]) => follow(run, startOf(resolved), path);
  const isOwn = data && (first === 'nl' || first === 'tab');
  const traced: Evaluate<TracedData> = (run, args, options) => {
    const [resolved]: readonly unknown[] = args;
    const result = evaluate(run, args, options);
    if (isOwn && typeof result === 'string') return Traced.own(result);
    return resolved instanceof Scope ? resolved.traced(path.fields, result) : result;
  };
  return { params: [head], evaluate, traced, hasOwnBreak: data && first === 'nl' };
}

/** `..` and a block's item are scopes. `@partial-block` is a function, which Handlebars' `if` would call. */
function startOf(resolved: Data | Scope | Program): Data {
  if (resolved instanceof Scope) return resolved.data;
  return typeof resolved === 'function' || resolved;
}

/** Whether there are enclosing contexts, and the file reads this field of none of them. */
function isUnusedOutside(field: string, { contexts: [, ...outer], usage }: Frame): boolean {
  const isUsed = (id: string) => usage.ofFile.has('single', id) || usage.ofFile.has('whole', id);
  return outer.length > 0 && !outer.some(({ id }) => isUsed(`${id}/${field}`));
}
