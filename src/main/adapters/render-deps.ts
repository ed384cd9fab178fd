import type { Clock, Log } from '../../lib/io/index.js';
import type { RenderDeps } from '../../render/index.js';
import { createServices, linuxHost } from '../../render/service/index.js';
import { fileDeps } from './file-deps.js';

/** The real implementations of the renderer's injected dependencies. */
export function renderDeps(clock: Clock, log: Log): RenderDeps {
  return { ...fileDeps(clock, log), services: createServices(linuxHost(clock)) };
}
