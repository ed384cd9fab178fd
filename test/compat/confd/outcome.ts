import { GoTemplateEngine } from '../../../src/render/template/engines/gotemplate/engine.js';
import { LookupCache } from '../../../src/render/template/lookups.js';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../unit/render/template/support.js';

export interface Outcome {
  readonly out: string | null;
  readonly err: string | null;
}

/** What a Go template makes of these keys, or its error. `file` is its path. */
export async function outcome(tmpl: string, setup: RenderSetup, file: string): Promise<Outcome> {
  const engine = new GoTemplateEngine(readOnlyDisk({ [file]: tmpl }));
  try {
    const template = await engine.compile(file, '/confdir/templates');
    return { out: template.render(renderContext(setup)).text, err: null };
  } catch (error) {
    return { out: null, err: error instanceof Error ? error.message : String(error) };
  }
}

/** The files that a host of the recorded templates has. */
export function answers(): LookupCache {
  const known = new LookupCache();
  known.set({ type: 'file-exists', path: '/etc/passwd' }, { value: true });
  known.set({ type: 'file-exists', path: '/nope' }, { value: false });
  return known;
}
