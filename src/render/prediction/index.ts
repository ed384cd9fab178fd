/**
 * What a change of keys would do to a daemon's files, before it is stored. `foresee.ts` is the only prediction:
 * `--wait`, `--check`, `apply` and the web page all get theirs from it, and `grading/table.ts` decides what they refuse.
 *
 * It uses the daemon's loaded configuration, keys and records, and runs the daemon's own `Evaluator` on copies of its
 * files, so it changes nothing. Templates run when the daemon's scheduler lets them, and commands run in a sandbox.
 *
 * `concerned.ts` selects the files, `predicted-file.ts` renders each, and `check-change.ts` has them checked.
 * `responses.ts` turns the result into the answers of the calls. `past.ts` shows what a stored change has done,
 * and `edit.ts` what somebody has changed by hand.
 */

export { importEdit, importResponses } from './lazy.ts';
export type { Context } from './request.ts';
