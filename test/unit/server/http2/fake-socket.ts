import { Duplex } from 'node:stream';
import { FRAME, FrameWriter } from '../../../../src/server/http2/frames.js';
import { HeaderEncoder } from '../../../../src/server/http2/hpack/encoder.js';
import { type Frame, frames } from '../http2-wire.js';

export const REQUEST = new HeaderEncoder().encode([':method', 'POST', ':scheme', 'http', ':path', '/']);
export const BLOCK = new HeaderEncoder().encode([':status', '200']);

/** An in-memory socket, with a frame writer for the client's side. */
export class FakeSocket extends Duplex {
  readonly writes: Buffer[] = [];
  readonly client = new FrameWriter();
  /** Called when the server may write again. */
  #done: (() => void) | undefined;
  isBlocked = false;

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.writes.push(chunk);
    if (this.isBlocked) this.#done = done;
    else done();
  }

  /** Sends what the client has written, and waits until the server has responded. */
  async flush(): Promise<void> {
    if (this.client.length > 0) this.push(this.client.take());
    for (let iteration = 0; iteration < 4; iteration++) await new Promise(setImmediate);
  }

  unblock(): void {
    this.isBlocked = false;
    this.#done?.();
  }

  received(type: number): Frame[] {
    return frames(Buffer.concat(this.writes)).filter((frame) => frame.type === type);
  }

  get data(): number {
    return this.received(FRAME.data).reduce((sum, { payload }) => sum + payload.length, 0);
  }
}
