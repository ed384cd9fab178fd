/**
 * What the renderer of a daemon does besides following the keys and conf.d, which is the job of `../daemon.ts`:
 *
 * - `periodic-work.ts` looks for the changes that nothing reports.
 * - `controls.ts` has the operator's commands, and `wait.ts` the steps of a wait for files.
 * - `rejections.ts` says whether the templates would reject a value.
 * - `last-servers.ts` says whether a change would remove the last server of a backend.
 * - `keys-timeout.ts` lets a supervised command start although no keys have arrived.
 */

export { FileControls } from './controls.js';
export { scheduleKeysTimeout } from './keys-timeout.js';
export { currentRange, type DaemonParts } from './parts.js';
export { PeriodicWork } from './periodic-work.js';
export { findRejections, type Rejection } from './rejections.js';
export { Timers } from './timers.js';
export { waitForFiles } from './wait.js';
