import type { Target } from '../target/target.js';
import { type Look, look } from './compare.js';
import type { PassContext } from './context.js';
import { absentDraft, type Draft, renderDraft } from './draft.js';
import { validate } from './validate.js';

/** What a file should be and what it is, as far as that could be determined. */
export interface Examined {
  readonly draft: Draft | undefined;
  readonly look: Look | undefined;
  /** Why the rest is missing: what was thrown, also by a guard. */
  readonly obstacle: unknown;
}

/**
 * Renders and validates the text of a file, and reads its destination unless `disk` is false. Writes nothing but a
 * missing directory that the resource asks for. Never rejects. `touched`: one of its keys has changed.
 */
export async function examine(
  target: Target,
  context: PassContext,
  { touched = false, disk = true }: { readonly touched?: boolean; readonly disk?: boolean },
): Promise<Examined> {
  const { resource } = target;
  context.report({ type: 'rendering', dest: resource.dest, revision: context.mirror.revision });
  await context.sensitivity.assess(resource);
  let draft: Draft | undefined;
  try {
    draft = resource.absent ? absentDraft(target, context) : await renderDraft(target, touched, context);
    if (draft.content !== undefined) await validate(resource, draft.content, context.sensitivity);
    return { draft, look: disk ? await look(target, context) : undefined, obstacle: undefined };
  } catch (obstacle) {
    return { draft, look: undefined, obstacle };
  }
}
