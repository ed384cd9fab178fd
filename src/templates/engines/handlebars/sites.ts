import type { TemplateFunction } from '../../function.ts';
import type { KeyPath } from '../../types.ts';
import type { Data, TracedData } from './data.ts';
import { locate, type SourceLocation, templateError } from './locations.ts';
import { type Evaluate, SITE_HELPER, type Site } from './run.ts';
import type { Known } from './static-types.ts';
import { Usage } from './usage.ts';

/** What replaces a node of the syntax tree. */
export interface Call<Result> {
  /** The position and the source text for errors. */
  readonly node: hbs.AST.Node;
  readonly text: string;
  /** What Handlebars evaluates first. */
  readonly params: readonly hbs.AST.Expression[];
  readonly hash?: hbs.AST.Hash | undefined;
  readonly evaluate: Evaluate<Result>;
  /** Set for a literal, which needs no site as an argument. */
  readonly literal?: hbs.AST.Expression;
}

/** A checked expression. `Sites.node` turns it into a call with the arguments `params`, which `evaluate` then gets. */
export interface Expression extends Call<Data> {
  readonly known: Known;
  /** Replaces `evaluate` for a user that can handle a trace. */
  readonly traced?: Evaluate<TracedData> | undefined;
  /** The IDs of the values that appear in the output if the expression is printed: its own, and those it is made of. */
  readonly sources?: readonly string[];
  /** Set if a final line break can only be one that the template asks for, as with `@nl` or `(println a)`. */
  readonly hasOwnBreak?: boolean;
  /** Set for a call of `and`, `or` or `not`. */
  readonly operator?: { readonly fn: TemplateFunction; readonly args: readonly Expression[] };
}

export interface PartialReference {
  readonly name: string;
  readonly location: SourceLocation;
  /** It is that of a partial block, whose content is used if there is no such partial. */
  readonly hasFallback: boolean;
}

/** What is collected from all files of a template. */
export class TemplateAnalysis {
  readonly sites: Site[] = [];
  readonly references: PartialReference[] = [];
  readonly inlinePartials = new Set<string>();
  readonly keyPaths: KeyPath[] = [];
  /** A place that computes the name of a partial. */
  dynamicPartial: SourceLocation | undefined;
  readonly #usages = new Map<string, Usage>();

  /** Returns what a partial uses, which is empty until the partial has been compiled. */
  usageOf(partial: string): Usage {
    const name = partial.replace(/\.hbs$/i, '');
    return this.#usages.getOrInsertComputed(name, () => new Usage());
  }
}

/** Registers the sites of one file, and creates the nodes that call them. */
export class Sites {
  readonly file: string;
  readonly analysis: TemplateAnalysis;

  constructor(file: string, analysis: TemplateAnalysis) {
    this.file = file;
    this.analysis = analysis;
  }

  /** Returns the name and the arguments for a mustache, a block or a subexpression. */
  call({ node, text, params, hash, evaluate }: Call<ReturnType<Site['evaluate']>>): hbs.AST.SubExpression {
    const id = this.analysis.sites.push({ location: locate(this.file, node, text), evaluate }) - 1;
    const idNode = { type: 'NumberLiteral', value: id, original: id };
    const path = pathNode([SITE_HELPER], SITE_HELPER);
    // Handlebars would create a copy of `loc` for every call, which costs more than the call itself.
    const call = { type: 'SubExpression', path, params: [idNode, ...params], hash, loc: undefined };
    return call as unknown as hbs.AST.SubExpression;
  }

  /** Returns an argument. */
  node(call: Call<ReturnType<Site['evaluate']>>): hbs.AST.Expression {
    return call.literal ?? this.call(call);
  }

  /** Returns an argument that comes with its trace. */
  tracedNode(expression: Expression): hbs.AST.Expression {
    return expression.traced
      ? this.call({ ...expression, evaluate: expression.traced })
      : this.node(expression);
  }

  addPartial(node: hbs.AST.Node, name: string, hasFallback: boolean): void {
    this.analysis.references.push({ name, location: locate(this.file, node, name), hasFallback });
  }

  addInclude(name: hbs.AST.Expression): void {
    if (name.type !== 'StringLiteral')
      this.fail(name, 'include takes the name of its file in quotes, so that the file can be watched');
    this.addPartial(name, (name as hbs.AST.StringLiteral).value, false);
  }

  addKey(name: hbs.AST.PathExpression, key: string): void {
    this.analysis.keyPaths.push({ ...locate(this.file, name, name.original), key });
  }

  fail(node: hbs.AST.Node, message: string): never {
    throw templateError(locate(this.file, node), message);
  }
}

export function pathNode(parts: string[], original: string): hbs.AST.PathExpression {
  return { type: 'PathExpression', data: false, depth: 0, parts, original } as hbs.AST.PathExpression;
}
