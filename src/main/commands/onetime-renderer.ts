// The modules that onetime.ts loads, with one dynamic import, after it has requested its keys.

import { ConfetdError } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import type { CommandSpec } from '../../lib/subprocess/index.ts';
import type { Resource } from '../../render/confdir/index.ts';
import type { RenderDeps } from '../../render/index.ts';
import { fileDeps } from '../adapters/file-deps.ts';

export { renderOnce, terminal } from '../../render/index.ts';
export { chooseStateDirectory } from '../state-directory/index.ts';

/** Loads the code that reloads services, a fifth of the renderer, only if a resource has a service. */
export async function depsFor(
  resources: readonly Resource[],
  command: CommandSpec | undefined,
  clock: Clock,
  log: Log,
): Promise<RenderDeps> {
  if (resources.some(({ service }) => service !== undefined)) {
    const { hostServices } = await import('../adapters/render-deps.ts');
    return { ...fileDeps(clock, log), services: hostServices(clock, { command }) };
  }
  const services = (): never => {
    throw new ConfetdError('internal', 'no resource has a service');
  };
  return { ...fileDeps(clock, log), services };
}
