import { type ChildProcess, spawn } from 'node:child_process';

/** The default timeout for waiting on an event. It is generous, to catch hangs without failing on a busy machine. */
export const WAIT_MS = 30_000;

export interface Exit {
  /** Null if a signal terminated the process. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Result extends Exit {
  readonly stdout: string;
  readonly stderr: string;
}

export interface ChildOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Written to standard input, which is then closed. */
  readonly input?: string;
  /** Leaves standard input open, for {@link Child.write}. */
  readonly open?: boolean;
}

const alive = new Set<Child>();

/** Kills the child processes that the tests of a file left running, for example because they failed. */
export async function killChildren(): Promise<void> {
  await Promise.all([...alive].map((child) => child.end('SIGKILL')));
}
process.on('exit', () => {
  for (const child of alive) child.signal('SIGKILL');
});

/** A child process with captured output. It is killed at the end of the test file if it is still running. */
export class Child {
  readonly exited: Promise<Exit>;
  readonly #process: ChildProcess;
  readonly #name: string;
  #stdout = '';
  #stderr = '';
  #listeners = new Set<() => void>();

  constructor(program: string, args: readonly string[], options: ChildOptions = {}) {
    this.#name = [program, ...args].join(' ');
    this.#process = spawn(program, args, {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: [options.input === undefined && options.open !== true ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    });
    this.#process.stdin?.on('error', () => {});
    if (options.open !== true) this.#process.stdin?.end(options.input);
    this.#process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text;
      this.#notify();
    });
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
      this.#notify();
    });
    alive.add(this);
    this.exited = new Promise((resolve, reject) => {
      const onExit = (): void => {
        alive.delete(this);
        this.#notify();
      };
      this.#process.once('error', (error) => {
        onExit();
        reject(error);
      });
      this.#process.once('exit', (code, signal) => {
        // A grandchild may keep the pipes open. Its later output is discarded.
        setTimeout(() => this.#process.stdout?.destroy(), 2_000).unref();
        setTimeout(() => this.#process.stderr?.destroy(), 2_000).unref();
        this.#process.once('close', () => {
          onExit();
          resolve({ code, signal });
        });
      });
    });
    this.exited.catch(() => {});
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  get running(): boolean {
    return alive.has(this);
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Standard output followed by standard error, for failure messages. */
  get output(): string {
    return `${this.#stdout}${this.#stderr}`;
  }

  write(text: string): void {
    this.#process.stdin?.write(text);
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  async end(signal: NodeJS.Signals): Promise<Exit> {
    this.signal(signal);
    return this.exited;
  }

  /** Resolves with the match once either stream contains it. Rejects on timeout, or if the process exits first. */
  async printed(what: string | RegExp, timeoutMs = WAIT_MS): Promise<string> {
    const findMatch = (): string | undefined => {
      for (const text of [this.#stdout, this.#stderr]) {
        if (typeof what === 'string' ? text.includes(what) : what.test(text)) {
          return typeof what === 'string' ? what : (what.exec(text)?.[0] ?? '');
        }
      }
      return undefined;
    };
    await this.until(() => findMatch() !== undefined, String(what), timeoutMs);
    return findMatch() ?? '';
  }

  /** Like {@link printed}, but waits for any condition on the output. */
  until(condition: () => boolean, what: string, timeoutMs = WAIT_MS): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (finish: () => void): void => {
        clearTimeout(timer);
        this.#listeners.delete(check);
        finish();
      };
      const fail = (reason: string): void =>
        done(() => reject(new Error(`${this.#name}: ${reason} before ${what}:\n${this.output}`)));
      const check = (): void => {
        if (condition()) done(resolve);
        else if (!alive.has(this)) fail('ended');
      };
      const timer = setTimeout(() => fail(`${timeoutMs} ms passed`), timeoutMs);
      this.#listeners.add(check);
      check();
    });
  }

  #notify(): void {
    for (const check of [...this.#listeners]) check();
  }
}

/** Runs a program to completion. After `timeoutMs`, kills it and rejects. */
export async function run(
  program: string,
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  const child = new Child(program, args, options);
  const { timeoutMs = 20_000 } = options;
  const timer = setTimeout(() => child.signal('SIGKILL'), timeoutMs);
  const exit = await child.exited;
  clearTimeout(timer);
  if (exit.signal === 'SIGKILL') {
    throw new Error(`${program} ${args.join(' ')}: no end in ${timeoutMs} ms:\n${child.output}`);
  }
  return { ...exit, stdout: child.stdout, stderr: child.stderr };
}
