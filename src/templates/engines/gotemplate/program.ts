import { goQuote } from '../../../lib/text/index.ts';
import { phrase, plain } from '../../phrase.ts';
import type { Operand } from '../../values.ts';
import { Frame } from './frame.ts';
import { parseGoTemplate, type Trees } from './parse/parser.ts';
import type { TemplateSource } from './parse/token-stream.ts';
import type { ActiveTemplate, GoRun } from './run.ts';
import { type CallTemplate, type CompiledBody, compileBody } from './statements.ts';

/** Maximum depth of templates that call one another. Go allows 100,000, but the stack here is smaller. */
const MAX_DEPTH = 500;

/** The compiled templates of one file. */
export class Program {
  readonly source: TemplateSource;
  readonly trees: Trees;
  readonly #templates = new Map<string, ActiveTemplate & CompiledBody>();

  /** @throws {ParseError} If the file doesn't parse. */
  constructor(source: TemplateSource) {
    this.source = source;
    this.trees = parseGoTemplate(source);
    const call: CallTemplate = (run, name, dot) => this.call(run, name, dot);
    for (const [name, root] of this.trees) {
      this.#templates.set(name, { name, source, ...compileBody(root, call, source) });
    }
  }

  /** Runs one of the templates; its output is appended to the output of `run`. */
  call(run: GoRun, name: string, dot: () => Operand): void {
    const template = this.#templates.get(name);
    if (template === undefined) throw run.error(phrase`template ${goQuote(name)} not defined`);
    if (run.depth >= MAX_DEPTH)
      throw run.error(phrase`exceeded maximum template depth (${plain(MAX_DEPTH)})`);
    const value = dot();
    run.checkLimits();
    const { node, action, activeTemplate } = run;
    run.activeTemplate = template;
    run.depth++;
    template.step(new Frame(run, value, template.variables));
    run.depth--;
    run.activeTemplate = activeTemplate;
    run.node = node;
    run.action = action;
  }
}
