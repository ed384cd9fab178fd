import type { Mirror } from '../../../backends/index.ts';
import type { FileSyntax, Syntax } from '../../../lib/syntax/index.ts';
import { bytesOf } from '../../../lib/text/index.ts';
import {
  type Dependencies,
  type LastAnswers,
  type Lookup,
  LookupCache,
  MissingLookups,
  type RefusedValue,
  type RenderContext,
  type RenderResult,
  renderWithLookups,
  type Template,
  type Unanswered,
} from '../../../templates/index.ts';
import { needsServiceForSyntax, type Resource, syntaxOf } from '../../confdir/index.ts';
import { sha256 } from '../../disk/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import type { FileVersion, Secrecy, Warning } from '../../model/index.ts';
import type { DesiredDeps } from '../deps.ts';
import { Inputs } from '../inputs.ts';
import { MirrorView } from '../keys/view.ts';
import { secrecyOfRender } from '../sensitive/secrecy.ts';
import type { Sensitivity } from '../sensitive/sensitivity.ts';
import type { RenderJob, RenderScheduler, Speed } from './render-scheduler.ts';
import type { SeenSyntax } from './seen-syntax.ts';
import { markOverwrites, type ValidatedKeys } from './skipped.ts';
import type { Trial } from './trial.ts';

export const LOOKUP_TIMEOUT_MS = 5_000;
/** The longest pause before a lookup that DNS hasn't answered is repeated. */
export const LOOKUP_RETRY_MS = 3_000;
/** Beyond this many changes between two renders, their keys are no longer listed. */
const MAX_CHANGES = 10_000;
const NONE_SKIPPED: ValidatedKeys['skipped'] = new Map();

/** The revision and the time that a template has seen, and the digest of its text. */
export type Stamp = Pick<FileVersion, 'revision' | 'nowMs' | 'sha256'>;

export interface Rendered extends Omit<RenderResult, 'text'> {
  readonly content: Buffer;
  readonly stamp: Stamp;
  readonly secrecy: Secrecy | undefined;
}

/** The input of one render. Its keys must not change meanwhile, because a render with lookups is asynchronous. */
export interface RenderInput {
  readonly resource: Resource;
  readonly template: Template;
  readonly keys: Mirror;
}

export interface RenderRequest extends Pick<RenderJob, 'mayWait'> {
  readonly hasKeyChange: boolean;
  readonly wasRedefined: boolean;
}

export interface FileRendererDeps extends Pick<DesiredDeps, 'clock' | 'memory' | 'resolver' | 'env'> {
  readonly sensitivity: Pick<Sensitivity, 'redactError' | 'isSensitive' | 'onRendered'>;
  /** Shared by all files. */
  readonly lastAnswers: LastAnswers;
  readonly scheduler: RenderScheduler;
  readonly seenSyntax?: SeenSyntax;
  /** Ends lookups. */
  readonly stopping: AbortSignal;
  /** Called with the duration of each run of a template, including its lookups. */
  readonly onRendered: (durationMs: number) => void;
}

/** Renders the template of one file, and remembers what it has read. Errors are redacted if the file is sensitive. */
export class FileRenderer {
  readonly #deps: FileRendererDeps;
  readonly lookups = new LookupCache();
  /** Where the last render that didn't fail has found mistakes in a Go template. */
  mistakePositions: RenderResult['mistakePositions'];
  /** The syntax that applied to the last render. */
  syntax: FileSyntax | undefined;
  /** Set by the scheduler. */
  speed: Speed = 'fast';
  #dependencies: Dependencies | undefined;
  /**
   * The lookups of the last render that didn't fail, and its template. A failed render stops early, so these show which
   * keys the template reads after that point.
   */
  #complete: { readonly lookups: Dependencies; readonly template: Template } | undefined;
  #inputs = new Inputs();
  /** How the service has read the file at the last render, if nothing else shows its syntax. */
  #seenSyntax: Syntax | undefined;
  /** What the last successful render has seen as the revision and the time. See {@link render}. */
  #stamp: Stamp | undefined;
  #lacksKey = false;
  #refused: RefusedValue[] = [];
  #skipped = NONE_SKIPPED;
  /** The keys that the last successful render has accepted, to notice when an invalid value overwrites a valid one. */
  #validated: ValidatedKeys | undefined;
  #unanswered: readonly Unanswered[] = [];
  /**
   * Renders in a row whose text was new although neither a key nor the definition had changed, and no poll had
   * announced a new result of a lookup. See {@link nondeterminism}.
   */
  #unstable = 0;
  #areLookupsExpired = false;
  /** The error of a render that ran into its timeout. It is rethrown until the inputs change, since the render would time out again. */
  #timeout: { readonly error: unknown } | undefined;
  /** The result of a render that the scheduler didn't expect or find to be fast, for a file that has stayed dirty. */
  #kept: Rendered | undefined;
  /** The keys of each change since the file was last taken; undefined if another input may have changed. */
  #changes: (readonly string[])[] | undefined = [];

  constructor(deps: FileRendererDeps) {
    this.#deps = deps;
  }

  /** The keys that the last render looked up, even if it failed; undefined before the first. */
  get dependencies(): Dependencies | undefined {
    return this.#dependencies;
  }

  /** The keys that the last render has left out; none if it failed. */
  get skipped(): ValidatedKeys['skipped'] {
    return this.#skipped;
  }

  /** The lookups of the last render that DNS hasn't answered, even if the render failed. */
  get unanswered(): readonly Unanswered[] {
    return this.#unanswered;
  }

  /** What the last render read apart from keys. */
  get inputs(): Inputs {
    return this.#inputs;
  }

  /** Whether the last render has failed because a key doesn't exist. */
  get lacksKey(): boolean {
    return this.#lacksKey;
  }

  get hasTimedOut(): boolean {
    return this.#timeout !== undefined;
  }

  /** Whether the file has yet to be rendered, and is expected to be slow. */
  get isSlow(): boolean {
    return this.speed !== 'fast' && this.#kept === undefined && !this.hasTimedOut;
  }

  /** How the last render has gone. */
  trial({ prefix }: Resource): Trial {
    const { hasTimedOut, lacksKey } = this;
    const hasFailed = this.#complete?.lookups !== this.#dependencies;
    const lookups = [...new Set([this.#dependencies, this.#complete?.lookups])].filter(
      (one) => one !== undefined,
    );
    return { lookups, hasFailed, hasTimedOut, lacksKey, refused: this.#refused, prefix };
  }

  /** Begins with what the renderer of the same file has learned. A timeout is repeated only if a key has changed. */
  inherit(original: FileRenderer, hasKeyChange: boolean): void {
    this.speed = original.speed;
    this.#complete = original.#complete;
    this.#validated = original.#validated;
    if (hasKeyChange || !original.hasTimedOut) return;
    this.#timeout = original.#timeout;
    this.#dependencies = original.#dependencies;
  }

  /** Notes that the keys in `names` have changed. Without `names`, any input may have changed. */
  onChanged(names?: readonly string[]): void {
    if (names === undefined || this.#changes?.length === MAX_CHANGES) this.#changes = undefined;
    else this.#changes?.push(names);
  }

  /** Must be called before a reconcile. A slow render is repeated only if something that it has read may have changed. */
  onTaken(): void {
    const isRead = (name: string): boolean => this.#dependencies?.isAffectedBy(name) ?? true;
    if (this.#changes?.some((names) => names.some(isRead)) ?? true) {
      this.#timeout = undefined;
      this.#kept = undefined;
    }
    this.#changes = [];
  }

  /** Must be called after a reconcile. */
  onFinished(isDirty: boolean): void {
    if (!isDirty) this.#kept = undefined;
  }

  /** Makes the next render repeat its lookups. A render that is running keeps its results. */
  expireLookups(): void {
    this.#areLookupsExpired = true;
  }

  /** Makes the next render use the current revision and time. */
  clearStamp(): void {
    this.#stamp = { revision: 0, nowMs: 0, sha256: '' };
    this.onChanged();
  }

  /**
   * `@revision` and `datetime` change only if a key has changed or the text differs anyway, so that neither they nor a
   * restart change a file by themselves. The first render takes both from `applied`.
   *
   * @throws {Postponed} If the template hasn't been run. See `RenderJob.mayWait`.
   */
  async render(input: RenderInput, applied: Stamp | undefined, request: RenderRequest): Promise<Rendered> {
    // Don't repeat a render that has timed out: it blocks the thread, and would delay all other files by the whole timeout.
    if (this.#timeout !== undefined) throw this.#timeout.error;
    if (this.#kept !== undefined) return this.#kept;
    const { resource, keys } = input;
    this.#seenSyntax = needsServiceForSyntax(resource)
      ? await this.#deps.seenSyntax?.(resource, keys)
      : undefined;
    const job = { template: input.template, file: this, mayWait: request.mayWait };
    return await this.#deps.scheduler.run(job, async () => {
      const wasFast = this.speed === 'fast';
      const rendered = await this.#renderStamped(input, applied, request);
      if (!wasFast || this.speed !== 'fast') this.#kept = rendered;
      return rendered;
    });
  }

  async #renderStamped(
    input: RenderInput,
    applied: Stamp | undefined,
    { hasKeyChange, wasRedefined }: RenderRequest,
  ): Promise<Rendered> {
    const expectsChange = this.#areLookupsExpired;
    this.#areLookupsExpired = false;
    if (hasKeyChange || expectsChange) this.lookups.clear();
    const stamp = this.#stamp ?? applied;
    // A revision that the store has yet to reach is one of an earlier store. Keeping it would block the file as too new.
    const isAhead = hasHistory(input.keys.origin) && (stamp?.revision ?? 0) > input.keys.revision;
    const renderNow = (): Promise<Rendered> =>
      this.#renderAt(input, { revision: input.keys.revision, nowMs: this.#deps.clock.wallMs() });
    // Try the previous revision and time first. If the text differs even so, it is rendered again with the present
    // ones.
    if (!hasKeyChange && stamp !== undefined && stamp.sha256 !== '' && !isAhead) {
      const rendered = await this.#renderAt(input, stamp);
      const isSame = rendered.stamp.sha256 === stamp.sha256;
      if (isSame || wasRedefined) this.#unstable = 0;
      else if (!expectsChange) this.#unstable++;
      if (isSame) return rendered;
      if (this.speed !== 'fast')
        return this.#deps.scheduler.run({ template: input.template, file: this }, renderNow);
    }
    return renderNow();
  }

  /**
   * Renders with the given revision and time. If only that shows the file to be sensitive, its errors and warnings may
   * quote values, so the render is repeated.
   */
  async #renderAt(input: RenderInput, at: Omit<Stamp, 'sha256'>): Promise<Rendered> {
    const { sensitivity } = this.#deps;
    const wasSensitive = sensitivity.isSensitive(input.resource);
    const first = this.#run(input, at);
    await first.catch(() => undefined);
    const hasBecomeSensitive = !wasSensitive && sensitivity.isSensitive(input.resource);
    return hasBecomeSensitive && !this.hasTimedOut ? this.#run(input, at) : first;
  }

  async #run(input: RenderInput, { revision, nowMs }: Omit<Stamp, 'sha256'>): Promise<Rendered> {
    const { clock, env, resolver, lastAnswers, sensitivity, stopping: signal, onRendered } = this.#deps;
    const { resource, template, keys } = input;
    const view = new MirrorView(keys, resource, revision);
    if (template.sourceKeys !== undefined) view.onSources(template.sourceKeys);
    this.#dependencies = view.dependencies;
    if (this.#complete?.template !== template) this.#complete = undefined;
    this.#inputs = new Inputs(keys.layers.length > 1);
    const inputs = this.#inputs;
    let hasTimedOut = false;
    // Only the last run counts: an earlier one had placeholders for results, and may have taken other branches.
    let lookupsOfRun: Lookup[] = [];
    this.#refused = [];
    const onRefusal: RenderContext['onRefusal'] = (value) => this.#refused.push(value);
    const timed: Template = {
      files: template.files,
      render(context) {
        lookupsOfRun = [];
        try {
          return template.render({ ...context, onRefusal, onLookup: (lookup) => lookupsOfRun.push(lookup) });
        } finally {
          for (const lookup of lookupsOfRun) inputs.onLookup(lookup);
          hasTimedOut = context.monotonicMs() > context.deadlineMs;
        }
      },
    };
    const beganAtMs = clock.monotonicMs();
    try {
      let result: RenderResult;
      try {
        result = timed.render(this.#contextOf(input, view, nowMs));
      } catch (error) {
        // Most templates need no lookup that isn't cached, and are rendered synchronously. The others run again with
        // the results.
        if (!(error instanceof MissingLookups)) throw error;
        const limits = {
          timeoutMs: LOOKUP_TIMEOUT_MS,
          clock,
          lookupCache: this.lookups,
          lastAnswers,
          signal,
        };
        result = await renderWithLookups(timed, this.#contextOf(input, view, nowMs), resolver, limits);
      }
      if (template.names !== undefined) view.onComplete(template.names);
      const content = bytesOf(result.text);
      const secrecy = secrecyOfRender(view.dependencies, inputs, env, this.lookups, content);
      sensitivity.onRendered(resource, secrecy, view.dependencies, false);
      this.#stamp = { revision, nowMs, sha256: sha256(content) };
      this.#complete = { lookups: view.dependencies, template };
      this.#skipped = markOverwrites(result.skipped ?? NONE_SKIPPED, this.#validated, keys, resource.prefix);
      this.#validated = { revision: keys.revision, valid: view.validKeys, skipped: this.#skipped };
      this.mistakePositions = result.mistakePositions;
      return { ...withNotes(result, view.hiddenVariableNotes()), content, stamp: this.#stamp, secrecy };
    } catch (thrown) {
      this.#skipped = NONE_SKIPPED;
      const secrecy = secrecyOfRender(view.dependencies, inputs, env, this.lookups, undefined);
      sensitivity.onRendered(resource, secrecy, view.dependencies, true);
      const error = sensitivity.redactError(resource, thrown);
      if (hasTimedOut) this.#timeout = { error };
      throw error;
    } finally {
      this.#unanswered = this.lookups.unanswered(lookupsOfRun);
      this.#lacksKey = view.lacksKey;
      onRendered(clock.monotonicMs() - beganAtMs);
    }
  }

  /** Warns of a template that makes different texts from the same keys. A lookup may well change once. */
  nondeterminism({ src }: Resource): Warning | undefined {
    const { lookups, time } = this.#inputs;
    if (this.#unstable > 1 && lookups.length > 0)
      return { code: 'Nondeterministic', src, lookups: [...new Set(lookups.map(({ type }) => type))] };
    return time === '' ? undefined : { code: 'Nondeterministic', src, clock: time };
  }

  #contextOf({ resource }: RenderInput, keys: MirrorView, nowMs: number): RenderContext {
    const inputs = this.#inputs;
    const { clock, memory, env, sensitivity } = this.#deps;
    const { src, dest, item, renderTimeoutMs, maxOutputBytes } = resource;
    return {
      keys,
      env: inputs.watch(environmentOf(resource, env)),
      src,
      dest,
      syntax: syntaxOf(resource, this.#seenSyntax),
      onSyntax: (syntax) => (this.syntax = syntax),
      ...(item === undefined ? {} : { item }),
      isSensitive: sensitivity.isSensitive(resource),
      nowMs,
      deadlineMs: clock.monotonicMs() + renderTimeoutMs,
      maxBytes: maxOutputBytes,
      monotonicMs: () => clock.monotonicMs(),
      memory,
      lookupCache: this.lookups,
      onTimeRead: (name) => (inputs.time = name),
    };
  }
}

/** Adds notes, which fail nothing, to the mistakes of a render. */
function withNotes(result: RenderResult, notes: readonly string[]): RenderResult {
  if (notes.length === 0) return result;
  if (result.mistakes !== undefined) return { ...result, mistakes: [...result.mistakes, ...notes] };
  return { ...result, mistakes: notes, mayBeMeant: true, hasOnlyNotes: true };
}

/** Templates in both languages find the item of a for_each in their environment. */
export function environmentOf(
  { item }: Pick<Resource, 'item'>,
  env: RenderContext['env'],
): RenderContext['env'] {
  if (item === undefined) return env;
  const added: RenderContext['env'] = { CONFETD_ITEM: item.key, CONFETD_NAME: item.name };
  const holderOf = (name: string | symbol) => (Object.hasOwn(added, name) ? added : env);
  // A copy for each file would cost more than a small render: a container may have thousands of variables.
  return new Proxy(added, {
    get: (_, name) => Reflect.get(holderOf(name), name),
    has: (_, name) => name in holderOf(name),
    getOwnPropertyDescriptor: (_, name) => {
      const descriptor = Reflect.getOwnPropertyDescriptor(holderOf(name), name);
      // A proxy may not report a property as fixed that its target lacks, and `env` may be frozen.
      return descriptor && { ...descriptor, configurable: true };
    },
    ownKeys: () => Object.keys({ ...env, ...added }),
  });
}
