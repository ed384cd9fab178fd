import { fork } from 'node:child_process';
import { Mutex } from '../../concurrency.ts';
import { withoutCredentials } from '../../credentials/protection.ts';
import { ConfetdError, messageOf, systemError } from '../../errors.ts';
import type { Clock, Timer } from '../../io/clock.ts';
import type { Log } from '../../io/log.ts';
import { helperCommand } from '../../package.ts';
import { printableLine } from '../../text/printable.ts';
import type { HelperMessage, Request, Response } from './protocol.ts';
import type { RemoteMount } from './table.ts';

/** How long an operation may take, from when the helper gets it. */
export const TIMEOUT_MS = 5_000;
/** The slowest transfer that doesn't count as hanging: about 1 MB/s. */
const MIN_BYTES_PER_MS = 1_000;
/** A start doesn't depend on the mount, but may be slow on a busy host. */
const START_TIMEOUT_MS = 30_000;

export interface HelperProcess {
  send(request: Request): void;
  kill(): void;
}

/** Starts a helper. `onEnd` may be called more than once. */
export type StartHelper = (
  onMessage: (message: HelperMessage) => void,
  onEnd: (reason: string) => void,
) => HelperProcess;

/** The helper doesn't keep this process alive, and doesn't share its output, which a stuck helper would keep open. */
export const forkHelper: StartHelper = (onMessage, onEnd) => {
  const [execPath, script] = helperCommand('mount-helper');
  const child = fork(script, {
    execPath,
    execArgv: [],
    env: withoutCredentials(process.env),
    serialization: 'advanced',
    stdio: 'ignore',
    // Ctrl-C in a terminal must not end it in the middle of a swap.
    detached: true,
  });
  child.on('message', onMessage);
  child.on('error', (error) => onEnd(messageOf(error)));
  child.on('exit', (code, signal) => onEnd(signal ?? `exit code ${code}`));
  child.unref();
  child.channel?.unref();
  return { send: (request) => void child.send(request), kill: () => void child.kill('SIGKILL') };
};

/** One helper process for each remote mount that is in use. */
export class MountHelpers {
  readonly #clock: Clock;
  readonly #start: StartHelper;
  /** By mount point, which stays the same when an automount point is mounted or expires. */
  readonly #helpers = new Map<string, MountHelper>();

  constructor(clock: Clock, start: StartHelper) {
    this.#clock = clock;
    this.#start = start;
  }

  call(mount: RemoteMount, request: Request, log: Log): Promise<unknown> {
    return this.#helpers
      .getOrInsertComputed(mount.point, () => new MountHelper(this.#clock, this.#start))
      .call(mount, request, log);
  }

  /** After `umount -l`, a call may hang for ever, although the same path works again. */
  abandonUnmounted(mounts: readonly RemoteMount[]): void {
    for (const helper of this.#helpers.values()) helper.abandonUnmounted(mounts);
  }
}

interface Call {
  readonly mount: RemoteMount;
  readonly request: Request;
  readonly log: Log;
  resolve(value: unknown): void;
  reject(error: Error): void;
}

type State =
  | { readonly is: 'stopped' }
  | { readonly is: 'idle'; readonly process: HelperProcess }
  | {
      readonly is: 'starting' | 'busy';
      readonly process: HelperProcess;
      readonly call: Call;
      readonly deadline: Timer;
    }
  /** The call has been rejected, but hasn't returned yet. */
  | { readonly is: 'hanging'; readonly process: HelperProcess; readonly call: Call };

/** Runs the operations on one mount, one at a time and in order. */
class MountHelper {
  readonly #clock: Clock;
  readonly #start: StartHelper;
  /** Each call in it waits for a deadline at most, and once one has timed out, the others fail at once. */
  readonly #queue = new Mutex();
  #state: State = { is: 'stopped' };
  /** The IDs of the mounts that exist; undefined until the table changes. */
  #mounted: ReadonlySet<number> | undefined;

  constructor(clock: Clock, start: StartHelper) {
    this.#clock = clock;
    this.#start = start;
  }

  call(mount: RemoteMount, request: Request, log: Log): Promise<unknown> {
    return this.#queue.run(
      () => new Promise((resolve, reject) => this.#begin({ mount, request, log, resolve, reject })),
    );
  }

  abandonUnmounted(mounts: readonly RemoteMount[]): void {
    this.#mounted = new Set(mounts.map(({ id }) => id));
    this.#stopIfAbandoned();
  }

  #begin(call: Call): void {
    const state = this.#state;
    if (state.is === 'idle') this.#send(state.process, call);
    else if (state.is === 'stopped') this.#await('starting', this.#spawn(), call, START_TIMEOUT_MS);
    else call.reject(unresponsive(call.mount));
  }

  #spawn(): HelperProcess {
    const isCurrent = (): boolean => this.#state.is !== 'stopped' && this.#state.process === process;
    const process = this.#start(
      (message) => isCurrent() && this.#onMessage(message),
      (reason) => isCurrent() && this.#onEnd(reason),
    );
    return process;
  }

  #send(process: HelperProcess, call: Call): void {
    process.send(call.request);
    this.#await('busy', process, call, TIMEOUT_MS);
  }

  #await(is: 'starting' | 'busy', process: HelperProcess, call: Call, timeoutMs: number): void {
    const deadline = this.#clock.schedule(timeoutMs, () => {
      // If this thread was busy, the response may have arrived without having been read.
      void this.#clock.yield().then(() => this.#state === state && this.#onTimeout());
    });
    const state: State = { is, process, call, deadline };
    this.#enter(state);
  }

  #onMessage(message: HelperMessage): void {
    const state = this.#state;
    if (state.is === 'stopped') return;
    if (message.type === 'idle') {
      if (state.is === 'idle') this.#stop();
    } else if (message.type === 'log') {
      if (state.is !== 'idle') state.call.log[message.level](message.fields, message.message);
    } else if (message.type === 'size') {
      if (state.is === 'busy')
        this.#await('busy', state.process, state.call, TIMEOUT_MS + message.bytes / MIN_BYTES_PER_MS);
    } else if (state.is === 'starting') this.#send(state.process, state.call);
    else {
      this.#enter({ is: 'idle', process: state.process });
      if (state.is === 'busy') complete(state.call, message);
    }
  }

  #onTimeout(): void {
    const state = this.#state;
    if (state.is === 'starting') this.#onEnd(`not ready after ${START_TIMEOUT_MS / 1_000} s`);
    if (state.is !== 'busy') return;
    this.#enter({ is: 'hanging', process: state.process, call: state.call });
    state.call.reject(unresponsive(state.call.mount));
    this.#stopIfAbandoned();
  }

  #onEnd(reason: string): void {
    const state = this.#state;
    this.#stop();
    if (state.is !== 'starting' && state.is !== 'busy') return;
    // As after a timeout, it is unknown whether an operation that the helper has got has taken effect.
    const code = state.is === 'busy' ? 'ETIMEDOUT' : 'EIO';
    const message = `the helper process for ${describe(state.call.mount)} has failed (${reason}): check the limits on memory and processes`;
    state.call.reject(systemError(code, message));
  }

  #stopIfAbandoned(): void {
    if (this.#state.is === 'hanging' && this.#mounted?.has(this.#state.call.mount.id) === false) this.#stop();
  }

  #stop(): void {
    if (this.#state.is !== 'stopped') this.#state.process.kill();
    this.#enter({ is: 'stopped' });
  }

  #enter(state: State): void {
    if ('deadline' in this.#state) this.#state.deadline.cancel();
    this.#state = state;
  }
}

function complete(call: Call, response: Response): void {
  if (response.type === 'result') call.resolve(response.value);
  else if (response.type === 'confetdError') call.reject(new ConfetdError(response.code, response.message));
  else call.reject(Object.assign(new Error(response.message), response.fields));
}

function unresponsive(mount: RemoteMount): Error {
  return systemError(
    'ETIMEDOUT',
    `${describe(mount)} doesn't respond: check that its server is running and can be reached`,
  );
}

/** Any user can choose the name and the type of a FUSE mount. */
function describe({ type, point }: RemoteMount): string {
  return printableLine(`the ${type} mount at ${point}`);
}
