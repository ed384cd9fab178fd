import { Client } from '../../src/client/client.ts';
import { type MonitoredStream, WatchMonitor } from '../../src/client/watch-monitor.ts';
import type { Clock } from '../../src/lib/io/index.ts';
import { clientOptions } from './etcd.ts';

/** The client of a simulated host. A host always has watches, so they show whether its connection has broken. */
export class HostClient extends Client {
  /** Why the first watch was interrupted. */
  breakage: string | undefined;

  /** `onProbe` is called in place of each probe of a watch. */
  constructor(endpoint: string, onProbe: () => void) {
    const options = clientOptions(endpoint);
    super({ ...options, createWatchMonitor: () => new CountingMonitor(options.clock, onProbe) });
  }

  override watch(...[options, listener]: Parameters<Client['watch']>): ReturnType<Client['watch']> {
    return super.watch(options, {
      ...listener,
      lost: (reason, ...rest) => {
        this.breakage ??= reason;
        listener.lost?.(reason, ...rest);
      },
    });
  }
}

/** Answers the probes itself. The answers have no revision, so all watches are probed, as in a store that keeps changing. */
class CountingMonitor extends WatchMonitor {
  readonly #onProbe: () => void;

  constructor(clock: Clock, onProbe: () => void) {
    super(clock);
    this.#onProbe = onProbe;
  }

  override add(stream: MonitoredStream): void {
    stream.probe = async () => {
      this.#onProbe();
      return undefined;
    };
    super.add(stream);
  }
}
