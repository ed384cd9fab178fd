// Tells failures that lie in the state of the host, and may end by themselves, from those that lie in a file.
import { systemCode } from '../../lib/index.ts';

const SHORTAGES = ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'EAGAIN', 'EIO'];

/** The texts of strerror(3) and of failed name lookups, as programs print them. */
const HOST_ERROR = new RegExp(
  [
    'No such file or directory',
    'Permission denied',
    'Address (already )?in use',
    "Can(not|'t) assign requested address",
    'Address not available',
    'Too many open files',
    'Cannot allocate memory',
    'No space left on device',
    'Read-only file system',
    'Resource temporarily unavailable',
    'Connection (refused|timed out)',
    'host not found',
    'could not resolve',
    'Name or service not known',
    'Temporary failure in name resolution',
  ].join('|'),
  'i',
);

/** Lines that don't say why files were rejected: notices, warnings, and the errors of requests in nginx, Apache and PostgreSQL. */
const UNRELATED =
  /[[:](notice|info|warn|warning)\]|, client: |\[client |: +the database system is |could not open error log/i;

/** The lines of a program's output or log that may say why it has failed. */
export function errorLines(output: string): readonly string[] {
  return output.split('\n').filter((line) => line.trim() !== '' && !UNRELATED.test(line));
}

/** Whether a program says that it has failed for lack of something on the host, such as a file, a port or a name. */
export function reportsHostError(output: string): boolean {
  return errorLines(output).some((line) => HOST_ERROR.test(line));
}

/** A file, a directory or a host name that a configuration needs. */
export type Prerequisite = { readonly path: string } | { readonly host: string };

const MAX_PREREQUISITES = 8;
const MAX_LINE_CHARACTERS = 2_000;
const ABSOLUTE_PATH = /(?<=["'])\/[^"']+(?=["'])|(?<=^|[\s([])\/[^\s"'()[\],:;]+/g;
/** As nginx and HAProxy report it. */
const UNRESOLVED_HOST = /(?:host not found in [a-z ]*"|could not resolve address ')([\w.-]+)/;

/** The absolute paths in a line of a program's output. */
export function pathsIn(line: string): readonly string[] {
  return [...new Set(line.slice(0, MAX_LINE_CHARACTERS).match(ABSOLUTE_PATH))];
}

/** The paths and host names in a program's errors about missing ones. Some may exist, such as the file that has the error. */
export function prerequisitesIn(output: string): readonly Prerequisite[] {
  return errorLines(output)
    .map((line) => line.slice(0, MAX_LINE_CHARACTERS))
    .flatMap((line): Prerequisite[] => {
      const host = UNRESOLVED_HOST.exec(line)?.[1];
      if (host !== undefined) return [{ host }];
      return /No such file or directory/i.test(line) ? pathsIn(line).map((path) => ({ path })) : [];
    })
    .slice(0, MAX_PREREQUISITES);
}

/**
 * Whether a system call of confetd has failed for lack of descriptors, memory or the like. That says nothing about the
 * service, so it must not pass for a missing process or file, or for a lasting lack of a proof.
 */
export function isShortage(error: unknown): boolean {
  return SHORTAGES.includes(systemCode(error) ?? '');
}
