import { type Observed, octal } from '../disk/index.ts';

/** The mode of a file that a change has made private; undefined for any other change. */
export function privateModeOf({ isMadePrivate, wanted }: Observed): number | undefined {
  return isMadePrivate ? wanted.mode : undefined;
}

/** The end of the line that reports such a change. A service under another account may no longer be able to read the file. */
export function describePrivacy(mode: number | undefined): string {
  return mode === undefined
    ? ''
    : ` (private: mode ${octal(mode)}; for a program under another account, set owner, group or mode, or --mode with --template)`;
}
