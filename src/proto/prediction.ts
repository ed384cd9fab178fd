// What the API asks the renderer about a change before it is stored.

import type { PreviewedFile, RejectedValue } from './generated/render.ts';

export type MayRead = (files: readonly (readonly string[])[]) => Promise<readonly boolean[]>;

export interface PredictionRequest {
  /** Byte strings. A key without a value is deleted. */
  readonly keys: readonly { readonly key: string; readonly value: string | undefined }[];
  /**
   * - `preview` only renders the files.
   * - `check` also asks their services, and runs all of their checks.
   * - `wait` looks for a reason not to store a change whose wait follows. It runs only the checks that the daemon
   *   would run, and ends at the first refusal.
   */
  readonly purpose: 'preview' | 'check' | 'wait';
  /** For a preview: shows what this stored revision has done to the files that can see the keys. 0 is none. */
  readonly pastRevision?: number;
  /** The caller stores the keys if they pass, so the files that it may not see are examined too. */
  readonly isForWrite?: boolean | undefined;
  /** For a wait: its warnings are failures. */
  readonly strict?: boolean | undefined;
  /** For a wait: only the loss of a last server is a reason. */
  readonly allowsInvalid?: boolean | undefined;
  /** The caller may not have programs run with the daemon's privileges. */
  readonly runsNoCommands?: boolean;
  /** Whether the diffs and errors of sensitive files are shown too. */
  readonly reveal?: boolean;
  /** For the log. `account` is the Unix user ID of a caller on this host. */
  readonly requester?: {
    readonly user: string;
    readonly address: string;
    readonly account?: number | undefined;
  };
  /** For the subtrees of each file, whether the caller may read all their keys. By default, it may. */
  readonly mayRead?: MayRead | undefined;
}

/** A file of a preview or a check, before it is redacted for its caller. */
export interface DescribedFile extends PreviewedFile {
  /** For a narrow user: why the file would fail, if confetd can say so without quoting a file or a command. */
  readonly ownWords?: string;
}

export interface Refusal extends RejectedValue {
  /** What the file is made from, which decides who may see the text. */
  readonly origin: { readonly subtrees: readonly string[]; readonly isPrivate: boolean };
  readonly quotesNothing: boolean;
}
