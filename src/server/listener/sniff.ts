import type { Socket } from 'node:net';
import type { Clock } from '../../lib/io/index.ts';

/** The first bytes of an HTTP/2 connection, and the length of a frame's header (RFC 9113, sections 3.4 and 4.1). */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEAD_BYTES = 9;

export type Protocol = 'http1' | 'http2';

/**
 * The protocol of a connection that starts with these bytes; undefined if there are too few. Looks at no more than 24
 * bytes.
 */
export function detectProtocol(head: Buffer): Protocol | undefined {
  const length = Math.min(head.length, PREFACE.length);
  if (PREFACE.compare(head, 0, length, 0, length) !== 0) return 'http1';
  return length === PREFACE.length ? 'http2' : undefined;
}

/** More than any client's first SETTINGS frame. */
const MAX_SETTINGS_BYTES = 1024;

/** Whether the SETTINGS frame that follows the preface has arrived completely. */
function hasSettings(head: Buffer): boolean {
  const at = PREFACE.length + HEAD_BYTES;
  return (
    head.length >= at && head.length - at >= Math.min(head.readUIntBE(PREFACE.length, 3), MAX_SETTINGS_BYTES)
  );
}

/**
 * Detects the protocol of a new connection from its first bytes, and puts them back. A client is disconnected unless it
 * sends the start of a request line, or HTTP/2's preface and settings, within `timeoutMs`.
 */
export function sniff(
  socket: Socket,
  clock: Clock,
  timeoutMs: number,
  onDetected: (protocol: Protocol) => void,
): void {
  const detect = (head: Buffer) => {
    const protocol = detectProtocol(head);
    return protocol === 'http2' && !hasSettings(head) ? undefined : protocol;
  };
  peek(socket, clock, timeoutMs, detect, onDetected);
}

/** The type of the record with which TLS begins. No HTTP request starts with this byte. */
const TLS_HANDSHAKE = 0x16;

/** Like {@link sniff}, but detects whether the client uses TLS. */
export function sniffTls(
  socket: Socket,
  clock: Clock,
  timeoutMs: number,
  onDetected: (isTls: boolean) => void,
): void {
  peek(socket, clock, timeoutMs, (head) => head[0] === TLS_HANDSHAKE, onDetected);
}

/** Reads until `detect` returns a result, and then puts the bytes back. */
function peek<Result>(
  socket: Socket,
  clock: Clock,
  timeoutMs: number,
  detect: (head: Buffer) => Result | undefined,
  onDetected: (result: Result) => void,
): void {
  let head: Buffer = Buffer.alloc(0);
  const stop = () => {
    timer.cancel();
    socket.off('readable', onReadable);
    socket.off('end', close);
    socket.off('close', stop);
  };
  const close = () => {
    stop();
    socket.destroy();
  };
  const timer = clock.schedule(timeoutMs, close);
  const onReadable = () => {
    for (let chunk: unknown = socket.read(); Buffer.isBuffer(chunk); chunk = socket.read()) {
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      const result = detect(head);
      if (result === undefined) continue;
      stop();
      if (socket.destroyed) return;
      socket.unshift(head);
      onDetected(result);
      return;
    }
  };
  socket.on('readable', onReadable);
  socket.on('end', close);
  socket.on('close', stop);
}
