import { createServer } from 'node:net';
import { ConfetdError, formatServerAddress, systemCode } from '../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../lib/io/index.ts';
import { type ConfiguredAddress, unavailableAddressReason } from './listen-url.ts';

const POLL_MS = 500;
/** The wait is bounded, so that a wrong address shows as a failure. systemd then restarts the daemon. */
const MAX_WAIT_MS = 120_000;

export interface AddressWaitDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** Resolves with the system's error code if nothing can listen on this host; see {@link probeAddress}. */
  readonly probe: (host: string) => Promise<string | undefined>;
}

/**
 * Waits until this host has all these addresses, which may be assigned late during boot, or until the signal aborts.
 * This must happen before the member starts: leases would expire while their clients can't reach it. Fails with
 * `unavailable` after two minutes.
 */
export async function waitForAddresses(
  addresses: readonly ConfiguredAddress[],
  { clock, log, probe }: AddressWaitDeps,
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + MAX_WAIT_MS;
  for (const configured of addresses) {
    // A Unix socket, all interfaces, or the default: these need no network.
    if (configured.path !== undefined || ['', '0.0.0.0', '127.0.0.1'].includes(configured.host)) continue;
    const address = formatServerAddress(configured);
    for (let attempt = 0; !signal.aborted; attempt++) {
      const reason = unavailableAddressReason(await probe(configured.host));
      if (reason === undefined) {
        if (attempt > 0) log.info({ address }, 'the address to listen on is available now');
        break;
      }
      const problem = `can't listen on ${address}: ${reason}`;
      const remedy = `if it is not an address of this host, correct ${configured.flag}`;
      if (clock.monotonicMs() >= deadlineMs)
        throw new ConfetdError('unavailable', `${problem}, even after ${MAX_WAIT_MS / 1000} s; ${remedy}`);
      if (attempt === 0)
        log.warn({}, `${problem}; waiting for it for up to ${MAX_WAIT_MS / 1000} s; ${remedy}`);
      await sleep(clock, POLL_MS, signal);
    }
  }
}

/** Listens on a free port of `host` for a moment. Resolves with the system's error code if that fails. */
export function probeAddress(host: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', (error) => resolve(systemCode(error)));
    server.listen(0, host, () => server.close(() => resolve(undefined)));
  });
}
