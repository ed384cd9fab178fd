// What an entry in the table of reasons consists of, and the phrases and steps that several entries share.

import { describeExit, type Exit } from '../../../lib/subprocess/index.ts';
import { printableLine, truncatedList } from '../../../lib/text/index.ts';
import type { Step, StepCommand } from '../../../proto/index.ts';

export type StateName = 'UpToDate' | 'Pending' | 'Blocked' | 'Paused' | 'Failed';

/** A rollback of keys: restoring `keys` to `revision` undoes a change. A directory ends with a slash. */
export interface Undo {
  readonly keys: readonly string[];
  readonly revision: number;
}

/** What the next steps depend on, apart from the reason. */
export interface Situation {
  /** The path of the file, or the name of the hook. */
  readonly dest: string;
  /** Unset for a one-shot run, a preview or a past attempt, where a command to the daemon would change nothing. */
  readonly isDaemon?: boolean;
  /** The flags with which confetctl reaches the store of the keys; undefined if the keys come from no such store. */
  readonly storeFlags?: readonly string[] | undefined;
  /** Ways to undo the changes of keys that have led to the problem, the smallest first. */
  readonly undos?: readonly Undo[] | undefined;
  /** The file has never existed, so no old version of it can fall behind. */
  readonly isNew?: boolean | undefined;
  /** The longest time between two resyncs of a daemon; 0 or unset if it makes none. */
  readonly resyncIntervalMs?: number | undefined;
}

/**
 * How confetd explains one reason or warning. `Fields` is the data that comes with its code. Two fields have the
 * same meaning everywhere, and are for people only:
 *
 * - `detail` is the message of another layer, such as a template engine, a service or the operating system.
 * - `output` is the end of what a command or a service has written.
 *
 * Both are redacted before they get here (see `Sensitivity`), so a reason may be logged, saved and sent as it is.
 */
export interface ReasonEntry<Fields> {
  /** A fixed phrase. A caller who may not see the message gets this instead. */
  readonly summary: string;
  /** Another fixed phrase, for the cases in which `summary` would mislead. */
  otherSummary?(fields: Fields): string | undefined;
  /** What the message may quote, which decides who sees it: see `Reason.Quotes` in render.proto. By default, anything. */
  readonly quotes?: 'nothing' | 'names' | 'ownFile';
  /** Whether a warning tells what has happened at the last change, rather than what is wrong now. */
  readonly isPastEvent?: true;
  /** Whether the old file stays as a whole, so that the changes of its other keys don't arrive either. */
  keepsOldFile?(fields: Fields): boolean;
  /** What has happened; by default, the summary. No code may depend on the wording, and commands belong in `steps`. */
  message?(fields: Fields, dest: string): string;
  /** What to do, the safest step first. Commands that can't work in the situation are left out afterwards. */
  steps?(fields: Fields, situation: Situation): readonly Step[];
}

/** Declares the fields of an entry. */
export function entry<Fields = unknown>(definition: ReasonEntry<Fields>): ReasonEntry<Fields> {
  return definition;
}

/** The union of a table's codes, each with its fields, such as `{ code: 'HookLoop'; keys: string[] }`. */
export type Variants<Table> = {
  [Code in keyof Table]: Table[Code] extends ReasonEntry<infer Fields>
    ? { readonly code: Code } & Readonly<Fields>
    : never;
}[keyof Table];

export const always = (): boolean => true;

/** A step that consists of a command of confetctl. `purpose` introduces it, such as `To end the pause`. */
export function run(purpose: string, command: StepCommand, ...operands: readonly string[]): Step {
  return { text: purpose, command, operands };
}

const MAX_NAMED_KEYS = 3;

export function keyList({ keys }: Pick<Undo, 'keys'>): string {
  return truncatedList(keys.map(printableLine), MAX_NAMED_KEYS);
}

export function undoSteps({ undos = [], storeFlags }: Situation): readonly Step[] {
  if (storeFlags === undefined) return [];
  // A name with a control character can't be printed as it is, and the root would restore the whole store.
  const isSafe = (key: string): boolean => key !== '/' && key !== '' && printableLine(key) === key;
  return undos
    .filter(({ keys }) => keys.every(isSafe))
    .map((undo, index) => {
      const purpose =
        index === 0
          ? `To undo the change of ${keyList(undo)}`
          : "If that isn't enough, to undo all changes since the file last worked";
      const directories = undo.keys.filter((key) => key.endsWith('/'));
      const caution =
        directories.length === 0
          ? ''
          : `, and every later change below ${keyList({ keys: directories })} (--dry-run lists them)`;
      return { ...run(purpose + caution, 'rollback', ...undo.keys), revision: undo.revision };
    });
}

/** The steps for a content that is wrong: the rollback if there is one, and otherwise a correction by hand. */
export function correctionSteps(situation: Situation): readonly Step[] {
  const steps = undoSteps(situation);
  return steps.length > 0 || !situation.isDaemon
    ? steps
    : [{ text: 'Correct the keys or the template. confetd then tries again by itself' }];
}

export function commandText({ exit, output }: { readonly exit: Exit; readonly output: string }): string {
  return withOutput({ detail: describeExit(exit), output });
}

export function withOutput({ detail, output }: { readonly detail: string; readonly output: string }): string {
  return output === '' ? detail : `${detail}: ${output}`;
}

export function detailOf({ detail }: { readonly detail: string }): string {
  return detail;
}

export function lines(...parts: readonly (string | undefined)[]): string {
  return parts.filter((part) => part !== undefined && part !== '').join('\n');
}
