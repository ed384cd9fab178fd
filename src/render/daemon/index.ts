/**
 * What the renderer of a daemon does besides following the keys and conf.d, which is the job of `../daemon.ts`:
 *
 * - `periodic-work.ts` looks for the changes that nothing reports.
 * - `controls.ts` has the operator's commands, and `wait.ts` the steps of a wait for files.
 * - `keys-timeout.ts` lets a supervised command start although no keys have arrived.
 */

export { FileControls } from './controls.ts';
export { scheduleKeysTimeout } from './keys-timeout.ts';
export { currentRange, type DaemonParts } from './parts.ts';
export { PeriodicWork } from './periodic-work.ts';
export { Timers } from './timers.ts';
export { waitForFiles } from './wait.ts';
