import type { Clock, Log } from '../../lib/io/index.js';
import type { RenderDeps } from '../../render/index.js';
import { createServices, linuxOs, type OperatingSystem, type Services } from '../../services/index.js';
import { fileDeps } from './file-deps.js';

/** The real implementations of the renderer's injected dependencies. */
export function renderDeps(clock: Clock, log: Log): RenderDeps {
  return { ...fileDeps(clock, log), services: hostServices(clock) };
}

/** The services of this host. `command` says whether confetd runs one itself. */
export function hostServices(
  clock: Clock,
  command: Pick<OperatingSystem, 'command' | 'supervised'> = {},
): Services {
  return createServices({ ...linuxOs(clock), ...command, startsCommand: command.command !== undefined });
}
