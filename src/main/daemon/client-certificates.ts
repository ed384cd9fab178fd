import { stat } from 'node:fs/promises';
import { readSmallFile } from '../../lib/fs/index.ts';
import { messageOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import {
  chainValidity,
  readCertificates,
  repeatDaily,
  type Validity,
  warnAboutValidity,
} from '../../lib/net/index.ts';
import type { DaemonContext } from './context.ts';

export const CLIENT_CERTIFICATE_FLAGS = ['client-cert', 'client-cert-file', 'peer-client-cert-file'] as const;

/** When the certificate in a file is valid. Undefined for a pipe, which can be read only once. */
export async function readValidity(file: string, clock: Clock): Promise<Validity | undefined> {
  if (!(await stat(file)).isFile()) return undefined;
  return chainValidity(await readCertificates(await readSmallFile(file), clock));
}

/**
 * Warns now, and then once a day, if a certificate with which this daemon connects to others has expired, or will soon.
 * `renewableTls` does the same for the certificates of listeners. Never rejects.
 */
export async function monitorClientCertificates({
  flags,
  clock,
  log,
  lifecycle,
}: DaemonContext): Promise<void> {
  const given = CLIENT_CERTIFICATE_FLAGS.filter((flag) => flags[flag] !== '');
  if (given.length === 0) return;
  const deps = { clock, log, stopped: lifecycle.stopped };
  const check = async (): Promise<void> => {
    for (const flag of given) {
      const file = flags[flag];
      const name = `--${flag} ${file}`;
      try {
        const validity = await readValidity(file, clock);
        if (validity !== undefined) warnAboutValidity({ validity, file, name }, deps);
      } catch (error) {
        log.warn({ file }, `can't check when ${name} expires: ${messageOf(error)}`);
      }
    }
  };
  await check();
  await repeatDaily(check, deps);
}
