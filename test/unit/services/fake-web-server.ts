import type { ServiceSpec } from '../../../src/services/types.ts';
import type { SimulatedHost, SimulatedProcess } from './simulated-host.ts';

export const CONFIG = '/etc/web.conf';
const PID_FILE = '/run/web.pid';
const LOG = '/var/log/web.log';
const UNRESPONSIVE_MS = 2_500;

export const webSpec: ServiceSpec = {
  name: 'web',
  id: 'web',
  programs: ['web'],
  pidFile: PID_FILE,
  unit: undefined,
  logFile: LOG,
  reload: { signal: 'SIGHUP' },
  startCmd: ['web', '-c', CONFIG],
  restartFor: [],
  listen: ['^listen (\\S+)'],
  proof: { type: 'workers', title: '^web: worker$' },
  probe: undefined,
  reloadTimeoutMs: 10_000,
  proofTimeoutMs: 3_000,
  healthyForMs: 500,
};

/**
 * A web server with a main process and two workers. Keywords in its file determine what a reload does: `broken` (the
 * file is rejected, and the server is unresponsive for a while), `deadly` (it crashes) and `late` (it loads the file
 * and crashes a moment later).
 */
export class FakeWebServer {
  main: SimulatedProcess | undefined;
  /** The file that the workers run with. */
  loaded: string | undefined;
  /** How long a reload takes. */
  reloadMs = 50;
  readonly #host: SimulatedHost;
  #unresponsiveUntilMs = 0;

  constructor(host: SimulatedHost) {
    this.#host = host;
    host.texts.set(CONFIG, 'first');
    host.texts.set(LOG, 'an old line\n');
    host.daemons.set(`web -c ${CONFIG}`, () => this.start());
    this.start();
  }

  start(): { exitCode: number; output: string } {
    const text = this.#host.texts.get(CONFIG) ?? '';
    if (/broken|deadly/.test(text)) return { exitCode: 1, output: `web: ${text}\n` };
    this.main = this.#host.start('web', { onSignal: (signal) => this.#onSignal(signal) });
    this.#host.texts.set(PID_FILE, `${this.main.pid}`);
    this.load(text);
    return { exitCode: 0, output: '' };
  }

  /** Kills the server, which leaves the PID file behind. */
  crash(): void {
    if (this.main !== undefined) this.#host.kill(this.main.pid);
  }

  #onSignal(signal: NodeJS.Signals): void {
    const { clock, texts } = this.#host;
    if (signal !== 'SIGHUP') {
      this.crash();
      texts.delete(PID_FILE);
      return;
    }
    clock.schedule(Math.max(this.reloadMs, this.#unresponsiveUntilMs - clock.monotonicMs()), () => {
      const text = texts.get(CONFIG) ?? '';
      if (text.includes('broken')) {
        this.#unresponsiveUntilMs = clock.monotonicMs() + UNRESPONSIVE_MS;
        texts.set(LOG, `${texts.get(LOG)}web: ${text}\n`);
      } else if (text.includes('deadly')) this.crash();
      else this.load(text);
      if (text.includes('late')) clock.schedule(300, () => this.crash());
    });
  }

  /** Replaces the workers and the sockets, as at the end of a reload. */
  load(text: string): void {
    const { main } = this;
    if (main === undefined) return;
    for (const { pid, parent } of [...this.#host.running.values()])
      if (parent === main.pid) this.#host.kill(pid);
    this.loaded = text;
    for (let worker = 0; worker < 2; worker++)
      this.#host.start('web', { parent: main.pid, group: main.pid, title: 'web: worker' });
    main.sockets.clear();
    for (const [, port] of text.matchAll(/^listen (\d+)/gm)) this.#host.listen(main, Number(port));
  }
}
