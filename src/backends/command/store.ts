import { hash } from 'node:crypto';
import { maskCredentials } from '../../lib/credentials/index.ts';
import { MAX_DOCUMENT_BYTES } from '../../lib/documents/index.ts';
import { messageOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { describeExit, type RunCommand, uninheritedVariables } from '../../lib/subprocess/index.ts';
import { decodeText, printableLine, truncated, withoutVolatile } from '../../lib/text/index.ts';
import { parseKeysFile } from '../file/keys-file.ts';
import type { KeyStore, Listing, RelistOptions } from '../relisting.ts';
import type { Subtree } from '../source.ts';
import { inSubtrees } from '../subtree.ts';
import { programOf } from './program.ts';

export interface CommandBackendSpec extends RelistOptions {
  readonly type: 'command';
  /** For /bin/sh. */
  readonly command: string;
}

const MAX_QUOTED_CHARACTERS = 300;

export interface CommandStoreDeps {
  readonly run: RunCommand;
  readonly log: Log;
  /** Whether an error has the last line of the command's standard error, which may contain a secret. If not, the log has. */
  readonly quotesCommands?: boolean | undefined;
}

/** A command that prints a keys file, as JSON or YAML. */
export class CommandStore implements KeyStore {
  readonly name = 'command';
  readonly nodes: string;
  readonly id: string;
  readonly disconnects = 0;
  readonly #command: string;
  readonly #deps: CommandStoreDeps;
  /** What was last logged about the current outage. */
  #logged: string | undefined;

  constructor(command: string, deps: CommandStoreDeps) {
    this.nodes = programOf(command);
    this.id = hash('sha256', command).slice(0, 16);
    this.#command = command;
    this.#deps = deps;
  }

  async list(subtrees: readonly Subtree[], _watch: boolean, signal: AbortSignal): Promise<Listing> {
    const text = await this.#output(signal);
    // JSON that was cut off may still be valid YAML, so it isn't left to the YAML parser.
    const isJson = /^\s*[{[]/.test(text);
    const { keys, converted, emptyDirectories, ignored, error } = await parseKeysFile(text, {
      name: 'its output',
      isJson,
      isList: true,
    });
    if (error !== undefined) throw new Error(error);
    if (ignored !== undefined) throw new Error(ignored);
    return {
      keys: new Map([...keys].filter(([key]) => inSubtrees(subtrees, key))),
      converted,
      emptyDirectories,
      description: this.nodes,
      changed: undefined,
      causeOfDeletion: () => 'deleted',
    };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  async #output(signal: AbortSignal): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const overflow = new AbortController();
    const { ok, exit, output } = await this.#deps.run(this.#command, {
      // The signal has the deadline.
      timeoutMs: Number.POSITIVE_INFINITY,
      signal: AbortSignal.any([signal, overflow.signal]),
      env: uninheritedVariables(),
      onStdout: (chunk) => {
        bytes += chunk.length;
        if (bytes > MAX_DOCUMENT_BYTES) overflow.abort();
        else chunks.push(chunk);
      },
    });
    if (overflow.signal.aborted) throw new Error(`it has printed more than ${MAX_DOCUMENT_BYTES >> 20} MiB`);
    if (!ok) {
      const how = exit.type === 'cancelled' ? `killed: ${messageOf(signal.reason)}` : describeExit(exit);
      throw new Error(this.#describeFailure(how, maskCredentials(output)));
    }
    this.#logged = undefined;
    return decodeText(Buffer.concat(chunks), 'its output');
  }

  #describeFailure(how: string, stderr: string): string {
    const lastLine = stderr.trimEnd().split('\n').at(-1) ?? '';
    if (lastLine === '') return how;
    const quoted = `${how}: ${printableLine(truncated(lastLine, MAX_QUOTED_CHARACTERS))}`;
    if (this.#deps.quotesCommands === true) return quoted;
    const fingerprint = withoutVolatile(quoted);
    if (fingerprint !== this.#logged) this.#deps.log.warn({}, `${this.name} (${this.nodes}): ${quoted}`);
    this.#logged = fingerprint;
    return `${how}: see this host's log for its message`;
  }
}
