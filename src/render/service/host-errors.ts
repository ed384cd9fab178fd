// Tells failures that lie in the state of the host, and may end by themselves, from those that lie in a file.
import { systemCode } from '../../lib/index.js';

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

/** Lines that don't say why files were rejected: notices, warnings, and the errors of requests in nginx and Apache. */
const UNRELATED = /[[:](notice|info|warn|warning)\]|, client: |\[client |could not open error log/i;

/** The lines of a program's output or log that may say why it has failed. */
export function errorLines(output: string): readonly string[] {
  return output.split('\n').filter((line) => line.trim() !== '' && !UNRELATED.test(line));
}

/** Whether a program says that it has failed for lack of something on the host, such as a file, a port or a name. */
export function reportsHostError(output: string): boolean {
  return errorLines(output).some((line) => HOST_ERROR.test(line));
}

/**
 * Whether a system call of confetd has failed for lack of descriptors, memory or the like. That says nothing about the
 * service, so it must not pass for a missing process or file, or for a lasting lack of a proof.
 */
export function isShortage(error: unknown): boolean {
  return SHORTAGES.includes(systemCode(error) ?? '');
}
