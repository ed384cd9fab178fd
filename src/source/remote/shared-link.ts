import { orAborted } from './signals.js';

/** A connection that reads share until one fails. The next read then opens another. */
export class SharedLink<Link extends { destroy(): void }> {
  #opening: Promise<Link> | undefined;
  #disconnects = 0;

  /** Increases whenever a connection has failed. */
  get disconnects(): number {
    return this.#disconnects;
  }

  /** Reads through the connection, which `open` makes if there is none. */
  async read<Result>(
    open: () => Promise<Link>,
    read: (link: Link) => Promise<Result>,
    signal: AbortSignal,
  ): Promise<Result> {
    this.#opening ??= open();
    const opening = this.#opening;
    try {
      return await orAborted(read(await opening), signal);
    } catch (error) {
      this.#disconnects++;
      if (this.#opening === opening) this.#opening = undefined;
      opening.then(
        (link) => link.destroy(),
        () => undefined,
      );
      throw error;
    }
  }

  async close(): Promise<void> {
    const link = await this.#opening?.catch(() => undefined);
    this.#opening = undefined;
    link?.destroy();
  }
}
