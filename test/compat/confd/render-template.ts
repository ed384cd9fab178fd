import { messageOf } from '../../../src/lib/index.ts';
import { GoTemplateEngine } from '../../../src/templates/engines/gotemplate/engine.ts';
import { LookupCache } from '../../../src/templates/lookups.ts';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../unit/templates/support.ts';

export interface RenderResult {
  readonly out: string | null;
  readonly err: string | null;
}

/** What confetd appends to Go's errors. */
const ADVICE = / \((did you mean|hint:|while processing) .*\)$/;

/**
 * Renders a Go template, and returns its output or Go's part of its error. `file` is the path that errors name.
 * As in Go, no value is refused, unless the setup names a syntax.
 */
export async function renderTemplate(tmpl: string, setup: RenderSetup, file: string): Promise<RenderResult> {
  const engine = new GoTemplateEngine(readOnlyDisk({ [file]: tmpl }));
  try {
    const template = await engine.compile(file, '/confdir/templates');
    return { out: template.render(renderContext({ syntax: 'none', ...setup })).text, err: null };
  } catch (error) {
    return { out: null, err: messageOf(error).replace(ADVICE, '') };
  }
}

/** The results of `fileExists` on the host where the templates were recorded. */
export function recordedLookups(): LookupCache {
  const cache = new LookupCache();
  cache.set({ type: 'file-exists', path: '/etc/passwd' }, { value: true });
  cache.set({ type: 'file-exists', path: '/nope' }, { value: false });
  cache.set({ type: 'file-exists', path: '/nonexistent' }, { value: false });
  return cache;
}
