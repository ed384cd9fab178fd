/** Modules that a one-shot run needs only once its keys have been requested, so that one import loads them all. */
export { renderOnce } from '../../render/onetime.js';
export { terminal } from '../../render/report/terminal.js';
export { renderPorts } from '../rendering/ports.js';
