import type { Socket } from 'node:net';
import type { Clock } from '../../lib/io/index.js';
import { HEAD_BYTES, PREFACE } from '../http2/frames.js';

export type Protocol = 'http1' | 'http2';

/**
 * The protocol of a connection that starts with these bytes; undefined if there are too few. Looks at no more than 24
 * bytes.
 */
export function protocolOf(head: Buffer): Protocol | undefined {
  const length = Math.min(head.length, PREFACE.length);
  if (PREFACE.compare(head, 0, length, 0, length) !== 0) return 'http1';
  return length === PREFACE.length ? 'http2' : undefined;
}

/** Longer settings than any client's. */
const MAX_SETTINGS_BYTES = 1024;

/** Whether the settings are complete with which an HTTP/2 client begins. */
function hasSettings(head: Buffer): boolean {
  const at = PREFACE.length + HEAD_BYTES;
  return (
    head.length >= at && head.length - at >= Math.min(head.readUIntBE(PREFACE.length, 3), MAX_SETTINGS_BYTES)
  );
}

/**
 * Reads the first bytes of a new connection, puts them back and passes the connection on. A client that hasn't sent
 * enough of them after `timeoutMs` is disconnected: a part of a request line, or HTTP/2's preface and settings.
 */
export function sniff(
  socket: Socket,
  clock: Clock,
  timeoutMs: number,
  hand: (protocol: Protocol) => void,
): void {
  let head: Buffer = Buffer.alloc(0);
  const stop = () => {
    timer.cancel();
    socket.off('readable', look);
    socket.off('end', close);
    socket.off('close', stop);
  };
  const close = () => {
    stop();
    socket.destroy();
  };
  const timer = clock.schedule(timeoutMs, close);
  const look = () => {
    for (let chunk: unknown = socket.read(); Buffer.isBuffer(chunk); chunk = socket.read()) {
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      const protocol = protocolOf(head);
      if (protocol === undefined || (protocol === 'http2' && !hasSettings(head))) continue;
      stop();
      if (socket.destroyed) return;
      socket.unshift(head);
      hand(protocol);
      return;
    }
  };
  socket.on('readable', look);
  socket.on('end', close);
  socket.on('close', stop);
}
