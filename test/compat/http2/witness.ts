import { expect } from 'vitest';
import { frame, WINDOW_UPDATE } from '../../unit/server/http2-wire.js';
import { Connection } from './connection.js';
import { request } from './request.js';

/** A well-behaved client, which must get the right answer at any time, whatever others do on their connections. */
export class Witness {
  readonly #connection: Connection;
  #calls = 0;
  #first: Buffer | undefined;

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static async open(port: number): Promise<Witness> {
    const connection = await Connection.open(port);
    // Enough for all answers.
    connection.send(frame(WINDOW_UPDATE, 0, 0, Buffer.from([0x7f, 0, 0, 0])));
    const witness = new Witness(connection);
    await witness.ask();
    return witness;
  }

  /** Fails unless the answer is the same as the first time. */
  async ask(): Promise<void> {
    const stream = 1 + 2 * this.#calls++;
    this.#connection.send(request(stream));
    await this.#connection.until(() => this.#connection.ended(stream));
    const answer = await this.#connection.answer(stream);
    expect(answer?.trailers['grpc-status'], 'the status of another client’s call').toBe('0');
    this.#first ??= answer?.body;
    expect(answer?.body.toString('hex')).toBe(this.#first?.toString('hex'));
    this.#connection.forget();
  }

  close(): void {
    this.#connection.close();
  }
}
