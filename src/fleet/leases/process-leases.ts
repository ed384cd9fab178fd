import { createHash, createHmac } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { systemCode } from '../../lib/index.ts';
import type { Random } from '../../lib/io/index.ts';
import { COUNTER_BITS } from './lease-id.ts';

/** PID_MAX_LIMIT of Linux is 2^22. */
const PID_BITS = 22n;
const HOST_BYTES = 3;
const SIGNATURE_BITS = 32n;

const PID_MASK = (1n << PID_BITS) - 1n;
const COUNTER_MASK = (1n << COUNTER_BITS) - 1n;

/** Identifies a process and its PID namespace. */
export interface ProcessIdentity {
  readonly pid: number;
  /** A 24-bit hash that is the same for all processes in one PID namespace, until the host reboots. */
  readonly host: number;
  readonly isRunning: (pid: number) => boolean;
}

/**
 * Generates lease IDs that encode their holder: 24 bits for the host, 22 for the PID and 17 for a counter. After a
 * crash, a restarted process can thus see that the key's previous holder has exited, and reclaim the key without
 * waiting for the lease to expire.
 */
export class ProcessLeases {
  readonly #process: ProcessIdentity;
  readonly #random: Random;
  readonly #secret: string;
  #counter: bigint;

  constructor(process: ProcessIdentity, random: Random) {
    this.#process = process;
    this.#random = random;
    // A later process with the same PID has to generate different IDs.
    this.#counter = BigInt(random.uint32());
    this.#secret = [process.host, process.pid, ...Array.from({ length: 4 }, () => random.uint32())].join();
  }

  /** Returns a new ID, which is positive. */
  next(): bigint {
    this.#counter = (this.#counter + 1n) & COUNTER_MASK;
    const { host, pid } = this.#process;
    return (((BigInt(host) << PID_BITS) | (BigInt(pid) & PID_MASK)) << COUNTER_BITS) | this.#counter;
  }

  /**
   * Returns a positive ID that nobody can predict, and so nobody can take first. It consists of a random number and its
   * signature, by which only this process recognizes it. After a crash, its keys therefore stay until it expires.
   */
  unpredictable(): bigint {
    return this.#signed(BigInt(this.#random.uint32() >>> 1 || 1));
  }

  /** Describes the holder of a lease; undefined if it is this process, or one that has exited. */
  holder(lease: bigint): string | undefined {
    const { host, pid, isRunning } = this.#process;
    if (lease === this.#signed(lease >> SIGNATURE_BITS)) return undefined;
    if (lease >> (PID_BITS + COUNTER_BITS) !== BigInt(host)) return 'another host or program';
    const holder = Number((lease >> COUNTER_BITS) & PID_MASK);
    return holder === pid || !isRunning(holder) ? undefined : `process ${holder} on this host`;
  }

  #signed(number: bigint): bigint {
    const signature = createHmac('sha256', this.#secret).update(String(number)).digest().readUInt32BE();
    return (number << SIGNATURE_BITS) | BigInt(signature);
  }
}

/** The identity of the current process. */
export function currentProcess(): ProcessIdentity {
  const digest = createHash('sha256').update(pidNamespaceId()).digest();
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

/** A PID is only meaningful within its namespace, and until the next reboot. */
function pidNamespaceId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8') + readlinkSync('/proc/self/ns/pid');
  } catch {
    return hostname();
  }
}
