// The duties of process 1, the init process of a container.
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { messageOf } from '../errors.ts';
import { logToStderr } from '../log/stdio.ts';
import { libc, loadLibc, siginfo } from './libc.ts';
import { raiseUnlessHandled } from './raise.ts';

/** The signals that stop a program from outside. SIGUSR1 always has a listener. */
const TERMINATING_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR2', 'SIGALRM'] as const;
/** Longer than a short run, which then needn't load koffi. */
const FIRST_REAP_MS = 1_000;

// waitid(2)
const P_ALL = 0;
const WNOHANG = 1;
const WEXITED = 4;
const WNOWAIT = 0x1000000;
const WNOTHREAD = 0x20000000;

/** Gives signals their default action, which the kernel omits for process 1, and reaps orphans. Call it on the main thread. */
export function actAsInit(): void {
  // These are the first listeners, so they still see those that were added with `once`.
  for (const signal of TERMINATING_SIGNALS) process.on(signal, raiseUnlessHandled);
  // Signal listeners don't keep the event loop alive. Without another iteration, a one-shot would lose a signal that
  // arrived during its last step, and would become its command.
  process.once('beforeExit', () => setImmediate(() => {}));
  reapOrphans();
}

/**
 * libuv must get the exit status of each child that it has started. The kernel gives orphans to the main thread, so
 * WNOTHREAD excludes the children of worker threads. The main thread's own children are recognized by their PIDs.
 */
function reapOrphans(): void {
  const ownChildren = new Set<number | undefined>();

  const reap = (): void => {
    try {
      loadLibc();
    } catch (error) {
      logToStderr(`confetd: can't reap orphaned processes: ${messageOf(error)}\n`, 'error');
      return;
    }
    // One of libuv's children hides those behind it, until its `exit` event.
    for (let pid = peekExited(); pid !== 0 && !ownChildren.has(pid); pid = peekExited())
      libc.waitpid(pid, null, WNOHANG);
  };

  subscribe('child_process', (message) => {
    const child = (message as { readonly process: ChildProcess }).process;
    // `spawn` is emitted before the event loop continues, and `reap` runs only from the event loop.
    child.once('spawn', () => {
      ownChildren.add(child.pid);
      child.once('exit', () => {
        ownChildren.delete(child.pid);
        setImmediate(reap);
      });
    });
  });
  process.on('SIGCHLD', reap);
  // A script that has executed confetd may have left children that have already exited.
  setTimeout(reap, FIRST_REAP_MS).unref();
}

/** Returns the PID of a child of this thread that has exited, or 0. The child remains a zombie. */
function peekExited(): number {
  const info = siginfo.encode();
  libc.waitid(P_ALL, 0, info, WEXITED | WNOHANG | WNOWAIT | WNOTHREAD);
  return siginfo.decode(info).si_pid;
}
