// The modules that onetime.ts loads, with one dynamic import, after it has requested its keys.
export { renderOnce, terminal } from '../../render/index.js';
export { renderDeps } from '../adapters/render-deps.js';
