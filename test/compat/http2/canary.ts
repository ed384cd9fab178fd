import { expect } from 'vitest';
import { frame, WINDOW_UPDATE } from '../../unit/server/http2-wire.ts';
import { Connection } from './connection.ts';
import { request } from './request.ts';

/** A well-behaved client, which must get correct responses whatever other clients do on their connections. */
export class Canary {
  readonly #connection: Connection;
  #calls = 0;
  #first: Buffer | undefined;

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static async open(port: number): Promise<Canary> {
    const connection = await Connection.open(port);
    // Open the connection window wide enough for all responses.
    connection.send(frame(WINDOW_UPDATE, 0, 0, Buffer.from([0x7f, 0, 0, 0])));
    const canary = new Canary(connection);
    await canary.probe();
    return canary;
  }

  /** Makes a call, and asserts that the response equals the first one. */
  async probe(): Promise<void> {
    const stream = 1 + 2 * this.#calls++;
    this.#connection.send(request(stream));
    await this.#connection.until(() => this.#connection.ended(stream));
    const response = await this.#connection.response(stream);
    expect(response?.trailers['grpc-status'], "the status of another client's call").toBe('0');
    this.#first ??= response?.body;
    expect(response?.body.toString('hex')).toBe(this.#first?.toString('hex'));
    this.#connection.clearReceived();
  }

  close(): void {
    this.#connection.close();
  }
}
