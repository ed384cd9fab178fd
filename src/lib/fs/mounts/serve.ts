import { constants } from 'node:os';
import { ConfetdError, messageOf, originalError } from '../../errors.ts';
import { type Log, logTo } from '../../io/log.ts';
import { prctl } from '../../linux/libc.ts';
import type { HelperMessage, PathOperation, Request, Response } from './protocol.ts';

const IDLE_MS = 30_000;
/** prctl(2) */
const PR_SET_PDEATHSIG = 1;

type AnyOperation = PathOperation<Request['args'], unknown>;

/** Makes this process a helper, which runs the operations that its parent requests. */
export function serveOperations(create: (log: Log) => readonly AnyOperation[]): void {
  // A helper that hangs can't notice that its parent is gone. It would resume its operation when the mount returns, and
  // could overwrite the work of the next daemon. So the kernel kills it when the thread that started it ends.
  prctl(PR_SET_PDEATHSIG, constants.signals.SIGKILL);
  // A service manager may send SIGTERM to all processes, while the daemon still has to finish a swap. SIGUSR1 would open
  // Node's inspector.
  for (const signal of ['SIGTERM', 'SIGUSR1']) process.on(signal, () => {});

  const log = logTo((level, fields, message) => send({ type: 'log', level, fields, message }));
  const operations = new Map(create(log).map((operation) => [operation.name, operation]));
  const idle = setTimeout(() => send({ type: 'idle' }), IDLE_MS).unref();
  process.on('message', ({ name, args }: Request) => {
    void respond(operations.get(name), args).then((response) => {
      send(response);
      idle.refresh();
    });
  });
  send({ type: 'result', value: undefined });
}

async function respond(operation: AnyOperation | undefined, args: Request['args']): Promise<Response> {
  try {
    if (operation === undefined) throw new Error('confetd was upgraded while it ran: restart it');
    if (operation.bytes !== undefined) send({ type: 'size', bytes: operation.bytes(...args) });
    return { type: 'result', value: await operation.run(...args) };
  } catch (thrown) {
    const error = originalError(thrown);
    const message = messageOf(error);
    if (error instanceof ConfetdError) return { type: 'confetdError', message, code: error.code };
    return { type: 'systemError', message, fields: { ...(error as object) } };
  }
}

function send(message: HelperMessage): void {
  process.send?.(message);
}
