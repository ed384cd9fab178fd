import { createHash } from 'node:crypto';
import { ConfetdError, messageOf } from '../../../src/lib/errors.ts';
import { type Clock, sleep, type Timer } from '../../../src/lib/io/clock.ts';
import { HandshakeResult } from '../../../src/proto/generated/peer.ts';
import { Message } from '../../../src/proto/generated/raft.ts';
import type { Endpoint } from './endpoint.ts';
import { describeMessage, type Stream, unavailable } from './network.ts';

const PART_BYTES = 2_048;
const PART_MS = 1;
/** Time limit for the receipt of a transfer. */
const TRANSFER_MS = 10_000;

/** Streams a copy of the state after a SNAP message. Resolves with whether it has arrived; never rejects. */
export async function sendSnapshot(from: Endpoint, url: string, message: Message): Promise<boolean> {
  const { network, process, machine } = from;
  const line = describeMessage(message);
  const copy = await from.host?.openSnapshot().catch((error: unknown) => {
    network.trace.add(machine, `${line}: no copy: ${messageOf(error)}`);
    return undefined;
  });
  if (copy === undefined) return false;
  const target = network.listenerAt(url);
  try {
    if (target === undefined) return false;
    network.trace.add(machine, `→ ${target.machine} ${line}: ${copy.bytes} bytes begin`);
    const receipt = new Promise<boolean>((resolve) => {
      process.schedule(TRANSFER_MS, () => resolve(false));
      void stream(from, target, message, copy.chunks(), resolve);
    });
    const succeeded = await receipt;
    network.trace.add(machine, `→ ${target.machine} ${line}: ${succeeded ? 'arrived' : 'failed'}`);
    return succeeded;
  } finally {
    await copy.close();
  }
}

async function stream(
  from: Endpoint,
  target: Endpoint,
  message: Message,
  chunks: AsyncIterable<Buffer>,
  report: (succeeded: boolean) => void,
): Promise<void> {
  const { network, process } = from;
  const bytes = Buffer.from(Message.encode(message).finish());
  const parts = new SnapshotReceiver(target.process);
  const order: Stream = { lastArrivalMs: 0 };
  const send = (deliver: () => void) =>
    network.send(from, target, deliver, {
      stream: order,
      reliable: true,
      undeliverable: () => report(false),
    });
  send(() => {
    void receive(from, target, bytes, parts).then((succeeded) =>
      network.send(target, from, () => report(succeeded), { reliable: true }),
    );
  });
  const hash = createHash('sha256');
  const { prng } = network;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += PART_BYTES) {
      const part = Buffer.from(chunk.subarray(at, at + PART_BYTES));
      hash.update(part);
      if (prng.chance(network.conditions.snapshotCorruption)) {
        network.trace.add(
          from.machine,
          `a byte of the snapshot for ${target.machine} is corrupted in transit`,
        );
        const offset = prng.below(part.length);
        part.writeUInt8(part.readUInt8(offset) ^ 0x40, offset);
      }
      if (prng.chance(network.conditions.snapshotInterruption)) {
        network.trace.add(from.machine, `the transfer of a snapshot to ${target.machine} is interrupted`);
        send(() => parts.fail(unavailable('the connection broke')));
        report(false);
        return;
      }
      send(() => parts.push(part));
      await sleep(process, PART_MS);
    }
  }
  const digest = hash.digest();
  send(() => parts.end(digest));
}

async function receive(
  from: Endpoint,
  target: Endpoint,
  bytes: Buffer,
  parts: SnapshotReceiver,
): Promise<boolean> {
  const message = Message.decode(bytes);
  const { host } = target;
  if (host === undefined || from.host === undefined) return false;
  const handshake = await target.admit({ hello: from.host.hello, to: message.to });
  if (handshake !== HandshakeResult.ADMITTED) return false;
  try {
    await host.receiveSnapshot(message, parts.read());
    return true;
  } catch (error) {
    target.network.trace.add(target.machine, `a snapshot is rejected: ${messageOf(error)}`);
    return false;
  }
}

/** Time without data after which a stream counts as broken. */
const IDLE_MS = 4_000;

/** The receiving end of a snapshot's stream: its parts in order, and at the end a check of the digest. */
class SnapshotReceiver {
  readonly #clock: Clock;
  #queue: Buffer[] = [];
  #digest: Buffer | undefined;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  push(part: Buffer): void {
    this.#queue.push(part);
    this.#wake?.();
  }

  end(digest: Buffer): void {
    this.#digest = digest;
    this.#wake?.();
  }

  fail(error: Error): void {
    this.#failure ??= error;
    this.#wake?.();
  }

  async *read(): AsyncGenerator<Buffer> {
    const hash = createHash('sha256');
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      const part = this.#queue.shift();
      if (part !== undefined) {
        hash.update(part);
        yield part;
      } else if (this.#digest === undefined) {
        await this.#waitForData();
      } else if (hash.digest().equals(this.#digest)) {
        return;
      } else {
        throw new ConfetdError('data_loss', "the snapshot is corrupt: its digest doesn't match");
      }
    }
  }

  async #waitForData(): Promise<void> {
    let idle: Timer | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      idle = this.#clock.schedule(IDLE_MS, () => this.fail(unavailable('no more data has arrived')));
    });
    idle?.cancel();
    this.#wake = undefined;
  }
}
