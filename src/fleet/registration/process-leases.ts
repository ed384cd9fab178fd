import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { systemCode } from '../../lib/index.js';

/** Linux has no higher process IDs than 2^22. */
const PID_BITS = 22n;
const COUNTER_BITS = 17n;
const HOST_BYTES = 3;

const PID_MASK = (1n << PID_BITS) - 1n;
const COUNTER_MASK = (1n << COUNTER_BITS) - 1n;

/** A process, and which others it can see. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Equal for all processes that see each other's IDs; 24 bits. */
  readonly host: number;
  readonly isRunning: (pid: number) => boolean;
}

/**
 * IDs for leases that tell which process holds them. So a registration that starts again after a crash can take its key
 * back at once: it sees that the key's previous holder has ended, and needn't wait until the lease expires.
 */
export class ProcessLeases {
  readonly #process: ProcessIdentity;
  #counter: bigint;

  /** `first` is random, so that a later process with the same ID uses other IDs for its leases. */
  constructor(process: ProcessIdentity, first: number) {
    this.#process = process;
    this.#counter = BigInt(first);
  }

  /** Returns a new ID, which is positive. */
  next(): bigint {
    this.#counter = (this.#counter + 1n) & COUNTER_MASK;
    const { host, pid } = this.#process;
    return (((BigInt(host) << PID_BITS) | (BigInt(pid) & PID_MASK)) << COUNTER_BITS) | this.#counter;
  }

  /** Describes the holder of a lease; undefined if it is this process, or one that has ended. */
  holder(lease: bigint): string | undefined {
    const { host, pid, isRunning } = this.#process;
    if (lease >> (PID_BITS + COUNTER_BITS) !== BigInt(host)) return 'another host or program';
    const holder = Number((lease >> COUNTER_BITS) & PID_MASK);
    return holder === pid || !isRunning(holder) ? undefined : `process ${holder} on this host`;
  }
}

/** This process. */
export function currentProcess(): ProcessIdentity {
  const digest = createHash('sha256').update(processSpace()).digest();
  return {
    pid: process.pid,
    host: digest.readUIntBE(0, HOST_BYTES),
    isRunning: (pid) => {
      try {
        return process.kill(pid, 0);
      } catch (error) {
        // EPERM means that the process belongs to another user.
        return systemCode(error) !== 'ESRCH';
      }
    },
  };
}

/** Process IDs mean something only until the host is started again, and only within their namespace. */
function processSpace(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8') + readlinkSync('/proc/self/ns/pid');
  } catch {
    return hostname();
  }
}
