import { type Clock, sleep } from '../io/clock.ts';
import type { Log } from '../io/log.ts';
import type { Validity } from './certificate-validity.ts';

export const DAY_MS = 24 * 60 * 60 * 1000;
export const EXPIRES_SOON_MS = 30 * DAY_MS;
/** Certificates expire by the wall clock, which timers don't follow when it is stepped or the machine is suspended. */
const CLOCK_POLL_MS = 60_000;

export interface DailyCheckDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** Ends the daily checks. */
  readonly stopped: AbortSignal;
}

/** Runs `check`, which must not reject, whenever the wall clock has moved by a day. */
export async function repeatDaily(
  check: () => Promise<void>,
  { clock, stopped }: DailyCheckDeps,
): Promise<void> {
  let checkedMs = clock.wallMs();
  while (!stopped.aborted) {
    if (Math.abs(clock.wallMs() - checkedMs) >= DAY_MS) {
      checkedMs = clock.wallMs();
      await check();
    }
    await sleep(clock, CLOCK_POLL_MS, stopped);
  }
}

interface CertificateFile {
  readonly validity: Validity;
  readonly file: string;
  /** Begins the warning, as in `--cert-file /etc/a.crt`. */
  readonly name: string;
  readonly remedy?: string;
}

/** Warns if a certificate isn't valid today, or won't be in a month. */
export function warnAboutValidity(
  {
    validity: { validFromMs, validToMs },
    file,
    name,
    remedy = 'replace it; no restart is needed',
  }: CertificateFile,
  { clock, log }: Pick<DailyCheckDeps, 'clock' | 'log'>,
): void {
  const now = clock.wallMs();
  const [validFrom, validTo] = [validFromMs, validToMs].map((ms) => new Date(ms).toJSON());
  const remainingMs = validToMs - now;
  if (remainingMs < 0) {
    log.warn({ file, validTo }, `${name} has expired, so connections that verify it fail: ${remedy}`);
  } else if (now < validFromMs) {
    log.warn({ file, validFrom }, `${name} is not valid yet, so connections that verify it fail`);
  } else if (remainingMs < EXPIRES_SOON_MS) {
    log.warn({ file, validTo }, `${name} expires in ${Math.ceil(remainingMs / DAY_MS)} days: ${remedy}`);
  }
}
