import type { ErrorPosition } from '../../../lib/index.ts';
import { bytesOf, byteText, goQuote, hasLoneBytes, truncated } from '../../../lib/text/index.ts';
import { type Phrase, phrase, plain } from '../../phrase.ts';
import { RenderRun, type Tag } from '../../render-run.ts';
import type { RenderContext, RenderResult } from '../../types.ts';
import type { Value, ValueMap } from '../../values.ts';
import { formatNode, type Node } from './parse/nodes.ts';
import { goPosition, type TemplateSource } from './parse/token-stream.ts';

/** Maximum length of a node, or of the message, in an error. */
const MAX_SHOWN_LENGTH = 8192;

/** Maximum number of mistakes that one render reports, and the length of the code that each quotes. */
const MAX_MISTAKES = 5;
export const MAX_MISTAKE_CODE = 80;

const FALSE_WORD =
  'a text such as "false", "off" or "0" counts as true: use parseBool, or compare it with eq or ne';

/** A render error with Go's message and position. */
export class ExecError extends Error {
  override readonly name = 'ExecError';
  /** See ConfetdError.summary. */
  readonly summary: string;
  readonly position: ErrorPosition | undefined;

  constructor(prefix: string, message: Phrase, cause: unknown, position?: ErrorPosition) {
    super(`${prefix}: ${truncated(message.text, MAX_SHOWN_LENGTH)}`, { cause });
    this.summary = `${prefix}: ${truncated(message.summary, MAX_SHOWN_LENGTH)}`;
    this.position = position;
  }
}

/** The template that is being executed: its name and its file. */
export interface ActiveTemplate {
  readonly name: string;
  readonly source: TemplateSource;
}

/**
 * Renders another template of the same file (`executeTemplate`) or another file (`include`), and returns its output.
 */
type IncludeTemplate = (run: GoRun, name: string, data: Value) => string;

/** The state of one render of a Go template, including the output so far. */
export class GoRun extends RenderRun {
  readonly language = 'go';
  readonly #include: IncludeTemplate;
  /** The node that was evaluated last, to which errors refer. */
  node: Node | undefined;
  /** The call that began last, to which the mistakes of functions refer. */
  call: Node | undefined;
  /** The pipeline of the tag that is running. */
  action: Node | undefined;
  readonly #templateOf = new Map<Node, ActiveTemplate>();
  activeTemplate: ActiveTemplate;
  /** Current depth of template calls. */
  depth = 0;
  /** Files that are currently being included, outermost first. */
  readonly including: string[] = [];
  /** The field that was last found to be missing in a map. */
  missingField: { readonly name: string; readonly map: ValueMap } | undefined;
  readonly #mistakes = new Map<string, string>();
  /** Kept apart, so that they never take the place of a graver mistake. */
  readonly #warnings = new Map<string, string>();
  readonly #falseWords = new Map<string, string>();
  readonly #mistakePositions: ErrorPosition[] = [];
  #variables: ValueMap | undefined;
  #text = '';

  constructor(context: RenderContext, activeTemplate: ActiveTemplate, include: IncludeTemplate) {
    super(context, activeTemplate.source.text);
    this.activeTemplate = activeTemplate;
    this.#include = include;
  }

  /** The output. Bytes that were printed separately but form valid UTF-8 together are decoded. */
  get text(): string {
    const text = this.checked(this.#text);
    return hasLoneBytes(text) ? byteText(bytesOf(text)) : text;
  }

  /** Adds the mistakes that were reported to the render's result. */
  withMistakes(result: RenderResult): RenderResult {
    const all = [...this.#mistakes.values(), ...this.#warnings.values(), ...this.#falseWords.values()];
    if (all.length === 0) return result;
    return {
      ...result,
      mistakes: all.slice(0, MAX_MISTAKES),
      mistakePositions: this.#mistakePositions,
      mayBeMeant: this.#mistakes.size === 0,
      hasOnlyNotes: all.length === this.#falseWords.size,
    };
  }

  /** `.Env`. It is no copy, because the variables that a render reads are recorded. */
  get variables(): ValueMap {
    this.#variables ??= new Proxy(this.env, {
      get: (env, name) => (typeof name === 'string' && Object.hasOwn(env, name) ? env[name] : undefined),
    });
    return this.#variables;
  }

  /** Each position is reported once, even in a loop. A message that takes long to build can be a function. */
  override reportMistake(message: string | (() => string), node = this.call): void {
    this.#report(this.#mistakes, message, node);
  }

  /** For a mistake that hasn't changed this render's result. */
  reportWarning(message: string): void {
    this.#report(this.#warnings, message, this.call);
  }

  /** Must be called when a condition takes a text such as `off` for true. */
  reportFalseWord(node = this.call): void {
    this.#report(this.#falseWords, FALSE_WORD, node);
  }

  #report(found: Map<string, string>, message: string | (() => string), node: Node | undefined): void {
    const { name, text } = this.activeTemplate.source;
    const id = `${name}:${node?.offset}`;
    if (found.has(id) || found.size >= MAX_MISTAKES) return;
    const position = { file: name, ...goPosition(text, node?.offset ?? 0) };
    this.#mistakePositions.push(position);
    const place = node && `${name}:${position.line}: at <${truncated(formatNode(node), MAX_MISTAKE_CODE)}>`;
    found.set(id, `${place ?? name}: ${typeof message === 'string' ? message : message()}`);
  }

  include(name: string, data: Value): string {
    return this.#include(this, name, data);
  }

  /** Appends marked text. */
  write(marked: string): void {
    this.#text += marked;
  }

  /** Runs `body` and returns its output instead of adding it to the render's output. */
  capture(body: () => void): string {
    const outerText = this.#text;
    this.#text = '';
    body();
    const text = this.#text;
    this.#text = outerText;
    return text;
  }

  /** Aborts the render with an error in Go's format: position, template, node and message. */
  fail(message: Phrase | string, cause?: unknown): never {
    throw this.error(message, cause);
  }

  error(
    message: Phrase | string,
    cause?: unknown,
    node = this.node,
    template = this.activeTemplate,
  ): ExecError {
    const { name, source } = template;
    const shown = phrase`${message}`;
    if (node === undefined) return new ExecError(`template: ${name}`, shown, cause);
    const position = { file: source.name, ...goPosition(source.text, node.offset) };
    const code = truncated(formatNode(node), MAX_SHOWN_LENGTH);
    const prefix = `template: ${position.file}:${position.line}:${position.column}: executing ${goQuote(name)} at <${code}>`;
    return new ExecError(prefix, shown, cause, position);
  }

  protected position(): Node | undefined {
    const { action } = this;
    if (action !== undefined) this.#templateOf.set(action, this.activeTemplate);
    return action;
  }

  protected tagAt(node: Node): Tag {
    const template = this.#templateOf.get(node) ?? this.activeTemplate;
    const { line, column } = goPosition(template.source.text, node.offset);
    return {
      position: `${template.source.name}:${line}:${column}`,
      code: formatNode(node),
      error: (message) => this.error(message, undefined, node, template),
    };
  }

  protected abort(message: string): never {
    this.fail(plain(message));
  }
}
