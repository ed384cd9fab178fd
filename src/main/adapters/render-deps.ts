import type { Clock, Log } from '../../lib/io/index.ts';
import type { RenderDeps } from '../../render/index.ts';
import { createServices, linuxOs, type OperatingSystem, type Services } from '../../services/index.ts';
import { fileDeps } from './file-deps.ts';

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
