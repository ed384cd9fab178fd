import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** The parts of a unit file that matter for a reload. Commands run in a shell, with $MAINPID in `execReload`. */
export interface Unit {
  readonly execStart: string;
  readonly execReload?: string | undefined;
  readonly restart?: 'no' | 'on-failure';
}

interface CommandResult {
  readonly code: number;
  readonly output: string;
}

const RESTART_MS = 100;
const START_LIMIT = 5;
const STOP_MS = 2_000;

/**
 * A fake systemd for one service, because the real one can't run next to the tests. States, properties, exit codes and
 * messages are those of `systemctl` in systemd 252 for a unit with Type=simple: `start` and `restart` succeed as soon
 * as there is a process, and `reload` succeeds if ExecReload= does.
 */
export class UnitManager {
  readonly #name: string;
  readonly #unit: Unit;
  #state: readonly [active: string, sub: string] = ['inactive', 'dead'];
  #result = 'success';
  #main: ChildProcess | undefined;
  #restarts = 0;
  #changedUs = 0;
  #reloading: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #server: Server | undefined;

  constructor(name: string, unit: Unit) {
    this.#name = name;
    this.#unit = unit;
  }

  /** Writes a `systemctl` executable into the directory, which forwards its arguments to this object. */
  async serve(directory: string): Promise<void> {
    const socket = join(directory, 'systemd.sock');
    const program = join(directory, 'systemctl');
    writeFileSync(program, CLIENT.replace('SOCKET', JSON.stringify(socket)));
    chmodSync(program, 0o755);
    const server = createServer({ allowHalfOpen: true }, (connection) => {
      let request = '';
      connection.on('error', () => {});
      connection.on('data', (text) => {
        request += text;
      });
      connection.on('end', () => {
        void this.#handle(JSON.parse(request)).then((handle) => connection.end(JSON.stringify(handle)));
      });
    });
    this.#server = server;
    await new Promise<void>((ready) => server.listen(socket, ready));
  }

  async close(): Promise<void> {
    this.#server?.close();
    await this.stop();
  }

  /** Signals the main process directly, to simulate a crash. */
  kill(signal: NodeJS.Signals): void {
    this.#main?.kill(signal);
  }

  #enter(state: readonly [active: string, sub: string]): void {
    this.#state = state;
    this.#changedUs = Math.round(performance.now() * 1_000);
  }

  async #handle([verb = '', ...args]: readonly string[]): Promise<CommandResult> {
    const name = args.find((arg) => !arg.startsWith('-')) ?? '';
    if (verb === 'show') return { code: 0, output: this.#show(args, name === this.#name) };
    if (name !== this.#name)
      return { code: 5, output: `Failed to ${verb} ${name}: Unit ${name} not found.\n` };
    switch (verb) {
      case 'reload':
        return this.#reload();
      case 'restart':
        await this.stop();
        return this.start();
      case 'reset-failed':
        if (this.#is('failed')) this.#enter(['inactive', 'dead']);
        return { code: 0, output: '' };
      default:
        return { code: 1, output: `Unknown command verb ${verb}.\n` };
    }
  }

  #show(args: readonly string[], isKnown: boolean): string {
    const [active, sub] = isKnown ? this.#state : ['inactive', 'dead'];
    const properties = {
      MainPID: isKnown ? (this.#main?.pid ?? 0) : 0,
      Result: isKnown ? this.#result : 'success',
      NRestarts: isKnown ? this.#restarts : 0,
      LoadState: isKnown ? 'loaded' : 'not-found',
      StateChangeTimestampMonotonic: this.#changedUs,
      ActiveState: active,
      SubState: sub,
      CanReload: isKnown && this.#unit.execReload !== undefined ? 'yes' : 'no',
    };
    const requested = args.flatMap((arg) => /^--property=(.*)/.exec(arg)?.[1]?.split(',') ?? []);
    return Object.entries(properties)
      .filter(([name]) => requested.includes(name))
      .map(([name, value]) => `${name}=${value}\n`)
      .join('');
  }

  async #reload(): Promise<CommandResult> {
    // A second job waits for the first.
    await this.#reloading;
    const { execReload } = this.#unit;
    if (execReload === undefined) {
      const output = `Failed to reload ${this.#name}: Job type reload is not applicable for unit ${this.#name}.\n`;
      return { code: 1, output };
    }
    if (!this.#is('active')) return { code: 1, output: `${this.#name} is not active, cannot reload.\n` };
    this.#enter(['reloading', 'reload']);
    const env = { ...process.env, MAINPID: String(this.#main?.pid) };
    const command = spawn('/bin/sh', ['-c', execReload], { env, stdio: 'ignore' });
    this.#reloading = new Promise((resolve) => command.once('exit', resolve));
    const code = await this.#reloading;
    if (this.#is('reloading')) this.#enter(['active', 'running']);
    if (code === 0) return { code: 0, output: '' };
    const output = `Job for ${this.#name} failed because the control process exited with error code.\n`;
    return { code: 1, output };
  }

  #is(active: string): boolean {
    return this.#state[0] === active;
  }

  start(): CommandResult {
    this.#restarts = 0;
    this.#run();
    return { code: 0, output: '' };
  }

  #run(): void {
    const main = spawn('/bin/sh', ['-c', `exec ${this.#unit.execStart}`], { stdio: 'ignore' });
    this.#main = main;
    this.#result = 'success';
    this.#enter(['active', 'running']);
    main.once('exit', (code, signal) => {
      if (this.#main === main) this.#onExit(code, signal);
    });
  }

  #onExit(code: number | null, signal: NodeJS.Signals | null): void {
    this.#main = undefined;
    const isClean = code === 0 || ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGPIPE'].includes(signal ?? '');
    this.#result = isClean ? 'success' : signal === null ? 'exit-code' : 'signal';
    if (isClean) this.#enter(['inactive', 'dead']);
    else if (this.#unit.restart !== 'on-failure' || this.#restarts >= START_LIMIT)
      this.#enter(['failed', 'failed']);
    else {
      this.#enter(['activating', 'auto-restart']);
      this.#timer = setTimeout(() => {
        this.#restarts++;
        this.#run();
      }, RESTART_MS);
    }
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    const main = this.#main;
    this.#main = undefined;
    this.#enter(['inactive', 'dead']);
    if (main === undefined) return;
    const exited = new Promise((resolve) => main.once('exit', resolve));
    main.kill('SIGTERM');
    const timer = setTimeout(() => main.kill('SIGKILL'), STOP_MS);
    await exited;
    clearTimeout(timer);
  }
}

const CLIENT = `#!/usr/bin/env node
const socket = require('node:net').connect(SOCKET);
let answer = '';
socket.on('data', (text) => { answer += text; });
socket.on('end', () => {
  const { code, output } = JSON.parse(answer);
  (code === 0 ? process.stdout : process.stderr).write(output);
  process.exitCode = code;
});
socket.end(JSON.stringify(process.argv.slice(2)));
`;
