/**
 * Chooses the directory in which the renderer remembers what it has written, reloaded and paused.
 *
 * Start with `choose.ts`. A default directory is named after the first confdir that has used it (`name.ts`), and also
 * serves that confdir's later releases (`find.ts`). It is never renamed or copied, so its lock separates their runs.
 */

export { chooseStateDirectory, type StateChoice } from './choose.ts';
export { findDefaultDirectory } from './find.ts';
