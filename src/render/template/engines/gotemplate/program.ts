import { goQuote } from '../../../../lib/text/index.js';
import type { Value } from '../../values.js';
import { Frame } from './frame.js';
import type { Trees } from './parse/parser.js';
import { parseGoTemplate } from './parse/parser.js';
import type { Source } from './parse/token-stream.js';
import type { Run, Running } from './run.js';
import { type Body, type CallTemplate, compileBody } from './statements.js';

/** Maximum depth of templates that call one another. Go allows 100,000, but the stack here is smaller. */
const MAX_DEPTH = 500;

/** The compiled templates of one file. */
export class Program {
  readonly source: Source;
  readonly trees: Trees;
  readonly #templates = new Map<string, { readonly running: Running; readonly body: Body }>();

  /** Throws a ParseError. */
  constructor(source: Source) {
    this.source = source;
    this.trees = parseGoTemplate(source);
    const call: CallTemplate = (run, name, dot) => this.call(run, name, dot);
    for (const [name, root] of this.trees) {
      this.#templates.set(name, { running: { name, source }, body: compileBody(root, call) });
    }
  }

  has(name: string): boolean {
    return this.#templates.has(name);
  }

  /** Runs one of the templates; its output is added to the run. */
  call(run: Run, name: string, dot: () => Value): void {
    const called = this.#templates.get(name);
    if (called === undefined) throw run.error(`template ${goQuote(name)} not defined`);
    if (run.depth >= MAX_DEPTH) throw run.error(`exceeded maximum template depth (${MAX_DEPTH})`);
    const value = dot();
    run.checkLimits();
    const { node, running } = run;
    run.running = called.running;
    run.depth++;
    called.body.step(new Frame(run, value, called.body.variables));
    run.depth--;
    run.running = running;
    run.node = node;
  }
}
