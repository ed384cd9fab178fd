import { bytesOf, byteText, goQuote, hasLoneBytes, truncated } from '../../../../lib/text/index.js';
import { summaryAt } from '../../function.js';
import { RenderRun } from '../../render-run.js';
import type { RenderContext } from '../../types.js';
import type { Value } from '../../values.js';
import { type Node, showNode } from './parse/nodes.js';
import { lineAt, type Source } from './parse/token-stream.js';

/** Maximum length of a node, or of the message, in an error. */
const MAX_SHOWN = 8192;

/** A render error with Go's message and position. */
export class ExecError extends Error {
  override readonly name = 'ExecError';
  /** See ConfetdError.summary. */
  readonly summary: string;

  constructor(place: string, message: string, cause: unknown) {
    super(`${place}: ${message}`, { cause });
    this.summary = summaryAt(place, cause);
  }
}

/** The running template: its name and its file. */
export interface Running {
  readonly name: string;
  readonly source: Source;
}

/** Runs another template of the same file (`executeTemplate`), or another file (`include`), and returns its output. */
export type CallTemplate = (run: Run, name: string, data: Value) => string;

/** The state of one render, with the output so far. */
export class Run extends RenderRun {
  readonly language = 'go';
  readonly #include: CallTemplate;
  /** The node that was evaluated last, to which errors refer. */
  node: Node | undefined;
  running: Running;
  /** Current depth of template calls. */
  depth = 0;
  /** Files that are currently being included, outermost first. */
  readonly including: string[] = [];
  #text = '';

  constructor(context: RenderContext, running: Running, include: CallTemplate) {
    super(context);
    this.running = running;
    this.#include = include;
  }

  /** The output. Characters that were split into bytes may have been joined again. */
  get text(): string {
    return hasLoneBytes(this.#text) ? byteText(bytesOf(this.#text)) : this.#text;
  }

  include(name: string, data: Value): string {
    return this.#include(this, name, data);
  }

  write(text: string): void {
    this.printed(text.length);
    this.#text += text;
  }

  /** Returns the output of `body` without what was written before. */
  capture(body: () => void): string {
    const before = this.#text;
    this.#text = '';
    body();
    const text = this.#text;
    this.#text = before;
    return text;
  }

  /** Aborts the render with an error in Go's format: position, template, node and message. */
  fail(message: string, cause?: unknown): never {
    throw this.error(message, cause);
  }

  error(message: string, cause?: unknown): ExecError {
    const { node } = this;
    const { name, source } = this.running;
    const shown = truncated(message, MAX_SHOWN);
    if (node === undefined) return new ExecError(`template: ${name}`, shown, cause);
    const { at } = node;
    // The column counts bytes, starting at 0.
    const column = Buffer.byteLength(source.text.slice(source.text.lastIndexOf('\n', at - 1) + 1, at));
    const place = `${source.name}:${lineAt(source.text, at)}:${at === 0 ? 0 : column}`;
    const code = truncated(showNode(node), MAX_SHOWN);
    return new ExecError(`template: ${place}: executing ${goQuote(name)} at <${code}>`, shown, cause);
  }

  protected refuse(message: string): never {
    this.fail(message);
  }
}
