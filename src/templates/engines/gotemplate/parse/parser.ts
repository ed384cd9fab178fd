import { goQuote, unquote } from '../../../../lib/text/index.ts';
import { ZERO_BYTE } from '../../files.ts';
import type { BranchNode, StatementNode, Statements, TemplateNode } from './nodes.ts';
import { PipelineParser } from './pipelines.ts';
import { lineAt, MAX_NESTING, ParseError, type TemplateSource, TokenStream } from './token-stream.ts';

/** The templates of a file by name; the file's own comes first. */
export type Trees = ReadonlyMap<string, Statements>;

/** The keyword that ends a list of statements. */
type EndKeyword = 'end' | 'else';

/**
 * Parses a file like Go's text/template/parse, including `{{else with}}`, which Go 1.23 added.
 *
 * @throws {ParseError} With Go's message.
 */
export function parseGoTemplate(source: TemplateSource): Trees {
  const zeroAt = source.text.indexOf('\0');
  if (zeroAt >= 0) throw new ParseError(source.name, lineAt(source.text, zeroAt), ZERO_BYTE);
  const trees = new Map<string, Statements>();
  new TreeParser(new TokenStream(source), trees).parseFile();
  return trees;
}

/** Parses one template of a file, with its own variables and loops. */
class TreeParser {
  readonly #tokens: TokenStream;
  readonly #trees: Map<string, Statements>;
  readonly #pipelines: PipelineParser;
  #rangeDepth = 0;
  #depth = 0;

  constructor(tokens: TokenStream, trees: Map<string, Statements>, depth = 0) {
    this.#tokens = tokens;
    this.#trees = trees;
    this.#depth = depth;
    this.#pipelines = new PipelineParser(tokens);
  }

  parseFile(): void {
    const tokens = this.#tokens;
    const root: StatementNode[] = [];
    while (tokens.peek().type !== 'eof') {
      if (tokens.peek().type === 'left delimiter') {
        const delimiter = tokens.next();
        const word = tokens.nextNonSpace();
        if (word.type === 'define') {
          this.#nested().#definition();
          continue;
        }
        tokens.pushBack(delimiter, word);
      }
      const node = this.#textOrAction();
      if (typeof node === 'string') tokens.fail(`unexpected {{${node}}}`);
      else root.push(node);
    }
    this.#add(tokens.source.name, root);
  }

  #nested(): TreeParser {
    this.#tokens.actionOffset = -1;
    return new TreeParser(this.#tokens, this.#trees, this.#depth);
  }

  /** Parses `{{define "name"}}…{{end}}` after the keyword. */
  #definition(): void {
    const context = 'define clause';
    const { name } = this.#templateName(context);
    this.#tokens.expect(['right delimiter'], context);
    this.#body(name, context);
  }

  /** Parses the body of a defined template up to its end. */
  #body(name: string, context: string): void {
    const { list, end } = this.#list();
    if (end !== 'end') this.#tokens.fail(`unexpected {{${end}}} in ${context}`);
    this.#add(name, list);
  }

  #add(name: string, root: Statements): void {
    const existing = this.#trees.get(name);
    if (existing === undefined || isBlank(existing)) this.#trees.set(name, root);
    else if (!isBlank(root)) {
      this.#tokens.fail(`template: multiple definition of template ${goQuote(name)}`);
    }
  }

  /** Parses nodes up to `{{end}}` or `{{else}}`. */
  #list(): { list: Statements; end: EndKeyword } {
    const tokens = this.#tokens;
    const list: StatementNode[] = [];
    // An error names the line of the token that was read last.
    tokens.peekNonSpace();
    if (++this.#depth > MAX_NESTING) tokens.fail(`more than ${MAX_NESTING} nested blocks`);
    while (tokens.peekNonSpace().type !== 'eof') {
      const node = this.#textOrAction();
      if (typeof node === 'string') {
        this.#depth--;
        return { list, end: node };
      }
      list.push(node);
    }
    return tokens.fail('unexpected EOF');
  }

  #textOrAction(): StatementNode | EndKeyword {
    const token = this.#tokens.nextNonSpace();
    if (token.type === 'text') return { type: 'text', offset: token.offset, text: token.value };
    if (token.type !== 'left delimiter') this.#tokens.unexpected(token, 'input');
    this.#tokens.actionOffset = token.offset;
    const node = this.#action();
    this.#tokens.actionOffset = -1;
    return node;
  }

  #action(): StatementNode | EndKeyword {
    const tokens = this.#tokens;
    const token = tokens.nextNonSpace();
    const { type } = token;
    if (type === 'if' || type === 'range' || type === 'with') return this.#branch(type);
    if (type === 'end' || type === 'else') return this.#end(type);
    if (type === 'template') return this.#template();
    if (type === 'block') return this.#block();
    if (type === 'break' || type === 'continue') return this.#jump(type);
    tokens.pushBack(token);
    return { type: 'action', offset: token.offset, pipe: this.#pipelines.pipeline('command') };
  }

  #jump(type: 'break' | 'continue'): StatementNode {
    this.#tokens.expect(['right delimiter'], `{{${type}}}`);
    if (this.#rangeDepth === 0) this.#tokens.fail(`{{${type}}} outside {{range}}`);
    return { type };
  }

  /** Parses the rest of `{{end}}` or `{{else}}`. In `{{else if …}}`, the `if` is left for the enclosing branch. */
  #end(keyword: EndKeyword): EndKeyword {
    const { type } = this.#tokens.peekNonSpace();
    const isChained = keyword === 'else' && (type === 'if' || type === 'with');
    if (!isChained) this.#tokens.expect(['right delimiter'], keyword);
    return keyword;
  }

  #branch(type: 'if' | 'range' | 'with'): BranchNode {
    const tokens = this.#tokens;
    const mark = this.#pipelines.scope.mark();
    const pipe = this.#pipelines.pipeline(type);
    if (type === 'range') this.#rangeDepth++;
    const { list, end } = this.#list();
    if (type === 'range') this.#rangeDepth--;
    let elseList: Statements = [];
    if (end === 'else') {
      const chained = tokens.peek().type;
      if (type !== 'range' && chained === type) {
        // `{{else if b}}` is equivalent to `{{else}}{{if b}}` with a single end for both.
        tokens.next();
        if (++this.#depth > MAX_NESTING) tokens.fail(`more than ${MAX_NESTING} nested blocks`);
        elseList = [this.#branch(type)];
        this.#depth--;
      } else {
        if (chained === 'if' || chained === 'with') this.#tokens.unexpected(tokens.next(), 'input');
        const rest = this.#list();
        elseList = rest.list;
        if (rest.end !== 'end') tokens.fail(`expected end; found {{${rest.end}}}`);
      }
    }
    this.#pipelines.scope.pop(mark);
    return { type, pipe, list, elseList };
  }

  /** Parses `{{block "name" pipeline}}…{{end}}`, which defines a template and calls it. */
  #block(): TemplateNode {
    const context = 'block clause';
    const { name, offset } = this.#templateName(context);
    const pipe = this.#pipelines.pipeline(context);
    this.#nested().#body(name, context);
    return { type: 'template', offset, name, pipe };
  }

  #template(): TemplateNode {
    const context = 'template clause';
    const { name, offset } = this.#templateName(context);
    const pipe = this.#tokens.accept('right delimiter') ? undefined : this.#pipelines.pipeline(context);
    return { type: 'template', offset, name, pipe };
  }

  #templateName(context: string): { name: string; offset: number } {
    const { value, offset } = this.#tokens.expect(['string', 'raw string'], context);
    return { name: unquote(value) ?? this.#tokens.fail('invalid syntax'), offset };
  }
}

/** Whether a template has only whitespace and comments; such a template may be defined again. */
function isBlank(list: Statements): boolean {
  return list.every((node) => node.type === 'text' && /^[\s\x85]*$/.test(node.text));
}
