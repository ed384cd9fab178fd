// The modules that onetime.ts loads, with one dynamic import, after it has requested its keys.

import { ConfetdError } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import type { CommandSpec } from '../../lib/subprocess/index.js';
import type { Resource } from '../../render/confdir/index.js';
import type { RenderDeps } from '../../render/index.js';
import { fileDeps } from '../adapters/file-deps.js';

export { renderOnce, terminal } from '../../render/index.js';
export { chooseStateDirectory } from '../state-directory/index.js';

/** Loads the code that reloads services, a fifth of the renderer, only if a resource has a service. */
export async function depsFor(
  resources: readonly Resource[],
  command: CommandSpec | undefined,
  clock: Clock,
  log: Log,
): Promise<RenderDeps> {
  if (resources.some(({ service }) => service !== undefined)) {
    const { hostServices } = await import('../adapters/render-deps.js');
    return { ...fileDeps(clock, log), services: hostServices(clock, { command }) };
  }
  const services = (): never => {
    throw new ConfetdError('internal', 'no resource has a service');
  };
  return { ...fileDeps(clock, log), services };
}
