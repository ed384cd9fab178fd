import { lstatSync, readlinkSync } from 'node:fs';

/** Returns undefined if the path isn't a symbolic link, or can't be examined. */
export function linkTarget(path: string): string | undefined {
  try {
    // Most paths aren't links, and an exception costs more than a system call.
    return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : undefined;
  } catch {
    // Whatever uses the path reports what is wrong with it.
    return undefined;
  }
}
