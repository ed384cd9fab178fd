/** Modules that a one-shot run needs only once its keys have been requested, so that one import loads them all. */
export { renderOnce, terminal } from '../../render/index.js';
export { renderPorts } from '../rendering/ports.js';
