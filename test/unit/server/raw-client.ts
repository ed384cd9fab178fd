import net from 'node:net';

/** The data that a client received until the server closed the connection, or `waitMs` passed. */
export interface Exchange {
  readonly received: string;
  readonly closed: boolean;
}

/** Writes raw chunks one at a time, and collects the response. */
export function exchange(
  port: number,
  chunks: readonly (Buffer | string)[],
  waitMs: number,
): Promise<Exchange> {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1');
    let received = '';
    const finish = (closed: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ received, closed });
    };
    const timer = setTimeout(() => finish(false), waitMs);
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1');
    });
    socket.on('error', () => finish(true));
    socket.on('close', () => finish(true));
    socket.setNoDelay(true);
    const remaining = [...chunks];
    const next = () => {
      const chunk = remaining.shift();
      if (chunk === undefined || socket.destroyed) return;
      socket.write(chunk, () => setImmediate(next));
    };
    socket.on('connect', next);
  });
}
