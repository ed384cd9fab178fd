import { hash } from 'node:crypto';
import { ConfetdError } from '../../../lib/index.js';
import { bytesOf } from '../../../lib/text/index.js';
import type { RenderContext, RenderResult, Template } from '../../template/index.js';
import { MissingLookups, renderWithLookups } from '../../template/index.js';
import { MirrorView } from '../keys/view.js';
import { Inputs } from '../target/inputs.js';
import type { Stamp } from '../target/record.js';
import type { Target } from '../target/target.js';
import { type PassContext, warnOnce } from './context.js';
import { guardCount, guardSource } from './guard.js';

/** A rendered text for a destination. */
export interface Draft {
  /** Undefined if the file is to be removed. */
  readonly content: Buffer | undefined;
  readonly stamp: Stamp;
  readonly origin: string;
  /** The template found at least one key. */
  readonly madeFromKeys: boolean;
  /** Revision of the keys that it was rendered from. */
  readonly revision: number;
  /** See {@link RenderResult}. */
  readonly warnings: readonly string[];
}

/**
 * Renders a resource from the current keys. `@revision` and `datetime` change only if a dependency has changed or the
 * text differs anyway, so neither they nor a restart change a file by themselves.
 */
export async function renderDraft(target: Target, touched: boolean, context: PassContext): Promise<Draft> {
  const { template, resource, stateError } = target;
  if (stateError !== undefined) throw new ConfetdError('data_dir', stateError);
  if (template === undefined) {
    throw new ConfetdError('template', target.templateError ?? `Missing template: ${resource.srcPath}`);
  }
  guardSource(target, context);
  guardCount(target, context);
  // A render blocks the thread, so each repetition would delay all other files by the whole timeout.
  if (target.inputs.timeout !== undefined) throw target.inputs.timeout.error;
  if (touched) target.answers.clear();
  if (!touched && target.stamp !== undefined) {
    const draft = await renderAt(target, template, target.stamp, context);
    const isSame = draft.stamp.sha256 === target.stamp.sha256;
    target.unsteady = isSame || target.isRenewed ? 0 : target.unsteady + 1;
    if (isSame) return draft;
  }
  const now = { revision: context.mirror.revision, nowMs: context.deps.clock.wallMs() };
  const draft = await renderAt(target, template, now, context);
  target.stamp = draft.stamp;
  return draft;
}

/** Shows the template's warnings until the next render. Without a draft there are none. */
export function warnOfSkippedKeys(target: Target, draft: Draft | undefined, context: PassContext): void {
  if (draft === undefined || draft.warnings.length === 0) target.warn('skipped keys', undefined);
  else warnOnce(target, 'skipped keys', { code: 'KeysSkipped', detail: draft.warnings.join('; ') }, context);
}

/** Warns of a template that makes different texts from the same keys. A lookup may well change once. */
export function warnIfUnsteady(target: Target, context: PassContext): void {
  const { inputs, unsteady } = target;
  const warning = { code: 'Nondeterministic', src: target.resource.src } as const;
  const lookups = [...new Set(inputs.lookups.map(({ type }) => type))];
  if (unsteady > 1 && lookups.length > 0) warnOnce(target, 'unsteady', { ...warning, lookups }, context);
  else if (inputs.time !== '') warnOnce(target, 'unsteady', { ...warning, clock: inputs.time }, context);
  else target.warn('unsteady', undefined);
}

/** Renders the same keys once more, but with another revision or time. Fails like a render. */
export async function renderAgain(target: Target, stamp: Stamp, context: PassContext): Promise<Draft> {
  if (target.template === undefined) throw new ConfetdError('template', target.templateError ?? '');
  const draft = await renderAt(target, target.template, stamp, context);
  target.stamp = draft.stamp;
  return draft;
}

/** Digest that stands for a removed file. */
export const NOTHING = '';

/** The draft for a destination whose item is gone: no file. Fails like a render. */
export function absentDraft(target: Target, context: PassContext): Draft {
  if (target.stateError !== undefined) throw new ConfetdError('data_dir', target.stateError);
  guardSource(target, context);
  const { origin, revision } = context.mirror;
  const stamp: Stamp = { revision, nowMs: context.deps.clock.wallMs(), sha256: NOTHING };
  return { content: undefined, stamp, origin, madeFromKeys: false, revision, warnings: [] };
}

async function renderAt(
  target: Target,
  template: Template,
  at: Omit<Stamp, 'sha256'>,
  context: PassContext,
): Promise<Draft> {
  const { mirror, deps, pass, sensitivity } = context;
  const { origin, revision } = mirror;
  const inputs = new Inputs();
  target.inputs = inputs;
  const contextOf = (view: MirrorView): RenderContext => ({
    keys: view,
    env: inputs.watch(environmentOf(target, deps.env)),
    src: target.resource.src,
    dest: target.resource.dest,
    ...(target.resource.item === undefined ? {} : { item: target.resource.item }),
    nowMs: at.nowMs,
    deadlineMs: deps.clock.monotonicMs() + target.resource.renderTimeoutMs,
    maxBytes: target.resource.maxOutputBytes,
    monotonicMs: () => deps.clock.monotonicMs(),
    memory: deps.memory,
    lookupCache: target.answers,
    onLookup: inputs.asked,
    onTimeRead: (name) => (inputs.time = name),
  });
  const beganAtMs = deps.clock.monotonicMs();
  target.renders++;
  const view = new MirrorView(mirror, target.resource, at.revision);
  // Set before rendering, so that a failed render is retried when something that it looked up changes.
  target.dependencies = view.dependencies;
  let hasTimedOut = false;
  const timed: Template = {
    files: template.files,
    render(run) {
      try {
        return template.render(run);
      } finally {
        hasTimedOut = run.monotonicMs() > run.deadlineMs;
      }
    },
  };
  const failureOf = (thrown: unknown): unknown => {
    const error = sensitivity.redactError(target.resource, thrown);
    if (hasTimedOut) inputs.timeout = { error };
    return error;
  };
  let result: RenderResult;
  try {
    result = timed.render(contextOf(view));
  } catch (error) {
    if (!(error instanceof MissingLookups)) throw failureOf(error);
    // From here on this is asynchronous, so the render gets a copy of the keys that doesn't change.
    const still = new MirrorView(mirror.clone(), target.resource, at.revision);
    target.rendering = true;
    try {
      const { clock } = deps;
      const limits = { timeoutMs: pass.lookupTimeoutMs, clock, lookupCache: target.answers };
      const signal = context.stopping;
      result = await renderWithLookups(timed, contextOf(still), deps.resolver, { ...limits, signal });
    } catch (failure) {
      throw failureOf(failure);
    } finally {
      target.rendering = false;
      target.dependencies = still.dependencies;
    }
  } finally {
    const tookMs = deps.clock.monotonicMs() - beganAtMs;
    target.renderMs += tookMs;
    context.report({ type: 'rendered', durationMs: tookMs });
  }
  const { text, warnings } = result;
  const content = bytesOf(text);
  const madeFromKeys = target.dependencies.found;
  return { content, stamp: { ...at, sha256: sha256(content) }, origin, madeFromKeys, revision, warnings };
}

export function sha256(content: Buffer): string {
  return hash('sha256', content);
}

/** Templates in both languages find the item of a for_each in their environment. */
export function environmentOf(
  { resource: { item } }: Target,
  env: RenderContext['env'],
): RenderContext['env'] {
  return item === undefined ? env : { ...env, CONFETD_ITEM: item.key, CONFETD_NAME: item.name };
}
