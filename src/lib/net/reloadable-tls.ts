import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { messageOf, systemCode } from '../errors.ts';
import { type Clock, withTimeout } from '../io/clock.ts';
import type { Log } from '../io/log.ts';

/** How long a handshake waits for the files to be checked: a stalled file system must not block connections. */
const CHECK_TIMEOUT_MS = 1_000;

export interface ReloadableTlsDeps<Tls> {
  readonly clock: Clock;
  readonly log: Log;
  /** Reads and checks the files. Rejects if they can't be used. */
  readonly read: () => Promise<Tls>;
}

/**
 * TLS files that are reloaded when they change: every handshake, as client or server, requests the latest ones. If the
 * new files can't be used, for example because the key of a new certificate hasn't been written yet, the previous ones
 * stay in use.
 *
 * Rejects like `read`. Resolves with a function that never rejects and returns the same object until the files change.
 */
export async function loadReloadableTls<Tls extends { readonly cert?: Buffer }>(
  paths: readonly string[],
  { clock, log, read }: ReloadableTlsDeps<Tls>,
): Promise<() => Promise<Tls>> {
  // Determine the version first, so that a change while the files are read is detected at the next handshake.
  let known = await versionOf(paths);
  let current = await read();
  /** At most one check runs at a time, whatever the number of handshakes. */
  let check: { readonly untilMs: number; readonly done: Promise<void> } | undefined;

  async function reloadIfChanged(): Promise<void> {
    const version = await versionOf(paths);
    if (version !== known) {
      // Recorded even if the files can't be used, so that each version is read, and its error logged, only once.
      known = version;
      const [certFile] = paths;
      try {
        current = await read();
        const { cert } = current;
        const { serialNumber, validTo } = cert === undefined ? {} : new X509Certificate(cert);
        log.info({ certFile, serialNumber, validTo }, 'reloaded the TLS files after a change');
      } catch (error) {
        log.warn({ certFile }, `${messageOf(error)}; the previous TLS files stay in use`);
      }
    }
    check = undefined;
  }

  return async () => {
    check ??= { untilMs: clock.monotonicMs() + CHECK_TIMEOUT_MS, done: reloadIfChanged() };
    const remainingMs = check.untilMs - clock.monotonicMs();
    if (remainingMs > 0) await withTimeout(clock, remainingMs, check.done);
    return current;
  };
}

/** Returns a different string whenever one of the files may have changed. */
async function versionOf(paths: readonly string[]): Promise<string> {
  const versions = paths.map(async (path) => {
    try {
      const stats = await stat(path, { bigint: true });
      // A pipe, as in `--key <(command)`, can be read only once.
      if (stats.isFIFO()) return 'pipe';
      const { dev, ino, size, mtimeNs, ctimeNs } = stats;
      return [dev, ino, size, mtimeNs, ctimeNs].join(':');
    } catch (error) {
      return systemCode(error) ?? messageOf(error);
    }
  });
  return (await Promise.all(versions)).join(' ');
}
