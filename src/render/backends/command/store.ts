import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { messageOf } from '../../../lib/index.js';
import { describeExit, type RunCommand } from '../../../lib/subprocess/index.js';
import { printableLine, truncated } from '../../../lib/text/index.js';
import { parseKeysFile } from '../file/keys-file.js';
import type { KeyStore, Listing, RelistOptions } from '../relisting.js';
import type { Subtree } from '../source.js';
import { inSubtrees } from '../subtree.js';
import { programOf } from './program.js';

export interface CommandBackendSpec extends RelistOptions {
  readonly type: 'command';
  /** For /bin/sh. */
  readonly command: string;
}

const MAX_OUTPUT_BYTES = 16 << 20;
const MAX_QUOTED_CHARACTERS = 300;

/** A command that prints a keys file, as JSON or YAML. */
export class CommandStore implements KeyStore {
  readonly name = 'command';
  readonly nodes: string;
  readonly id: string;
  readonly disconnects = 0;
  readonly #command: string;
  readonly #run: RunCommand;

  constructor(command: string, run: RunCommand) {
    this.nodes = programOf(command);
    this.id = hash('sha256', command).slice(0, 16);
    this.#command = command;
    this.#run = run;
  }

  async list(subtrees: readonly Subtree[], _watch: boolean, signal: AbortSignal): Promise<Listing> {
    const text = await this.#output(signal);
    // JSON that was cut off may still be valid YAML, so it isn't left to the YAML parser.
    const isJson = /^\s*[{[]/.test(text);
    const { keys, hasDocument, error } = await parseKeysFile(text, { name: 'its output', isJson });
    if (error !== undefined) throw new Error(error);
    // The exit code of a pipeline is only that of its last command.
    if (!hasDocument) throw new Error('it has printed nothing: if there are no keys, let it print {}');
    return {
      keys: new Map([...keys].filter(([key]) => inSubtrees(subtrees, key))),
      description: this.nodes,
      changed: undefined,
    };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  async #output(signal: AbortSignal): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const overflow = new AbortController();
    const { ok, exit, output } = await this.#run(this.#command, {
      // The signal has the deadline.
      timeoutMs: Number.POSITIVE_INFINITY,
      signal: AbortSignal.any([signal, overflow.signal]),
      onStdout: (chunk) => {
        bytes += chunk.length;
        if (bytes > MAX_OUTPUT_BYTES) overflow.abort();
        else chunks.push(chunk);
      },
    });
    if (overflow.signal.aborted) throw new Error(`it has printed more than ${MAX_OUTPUT_BYTES >> 20} MiB`);
    if (!ok) {
      const how = exit.type === 'cancelled' ? `killed: ${messageOf(signal.reason)}` : describeExit(exit);
      const lastLine = output.trimEnd().split('\n').at(-1) ?? '';
      throw new Error(
        lastLine === '' ? how : `${how}: ${printableLine(truncated(lastLine, MAX_QUOTED_CHARACTERS))}`,
      );
    }
    const stdout = Buffer.concat(chunks);
    if (!isUtf8(stdout)) throw new Error('its output is not UTF-8 text');
    return new TextDecoder().decode(stdout);
  }
}
