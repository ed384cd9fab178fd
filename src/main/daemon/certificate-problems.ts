import { messageOf } from '../../lib/index.ts';
import { type Clock, silentLog } from '../../lib/io/index.ts';
import { loadReloadableTls } from '../../lib/net/index.ts';
import {
  type CertificateLook,
  certificateProblems,
  lookAtListeners,
  type OwnProblems,
  type RenewableTls,
} from '../../server/index.ts';
import { CLIENT_CERTIFICATE_FLAGS, readValidity } from './client-certificates.ts';
import type { DaemonContext } from './context.ts';

/** Returns the look at the certificates of the daemon's listeners, and at those with which it connects to others. */
export async function watchCertificateProblems(
  { flags, clock }: Pick<DaemonContext, 'flags' | 'clock'>,
  clients: RenewableTls | undefined,
  peers?: RenewableTls,
): Promise<OwnProblems> {
  const given = CLIENT_CERTIFICATE_FLAGS.filter((flag) => flags[flag] !== '');
  // The connections that use these files log their changes.
  const outgoing = await Promise.all(
    given.map((flag) =>
      loadReloadableTls([flags[flag]], {
        clock,
        log: silentLog,
        read: () => lookAt(`--${flag}`, flags[flag], clock),
      }),
    ),
  );
  return async () => {
    const looks = await Promise.all([lookAtListeners(clients, peers), ...outgoing.map((latest) => latest())]);
    return certificateProblems(looks.flat(), clock.wallMs());
  };
}

async function lookAt(
  flag: string,
  file: string,
  clock: Clock,
): Promise<CertificateLook & { readonly cert?: Buffer }> {
  try {
    return { flag, expiresMs: (await readValidity(file, clock))?.validToMs };
  } catch (error) {
    return { flag, failure: `${flag} ${file}: ${messageOf(error)}` };
  }
}
