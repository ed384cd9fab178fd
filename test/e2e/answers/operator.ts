import { expect } from 'vitest';
import type { Result } from '../../support/child.ts';
import { eventually } from '../../support/daemon.ts';
import { exportedProblems } from '../../support/metrics.ts';
import {
  isAtRest,
  readStatus,
  readWait,
  type StatusAnswer,
  summaryOf,
  type TargetStatus,
  type WaitAnswer,
} from './answers.ts';
import type { Dice } from './dice.ts';
import type { Host } from './host.ts';
import { get } from './http.ts';
import { judgeAgreement } from './judge/agreement.ts';
import { OBSTACLES } from './judge/codes.ts';
import { Harms } from './judge/harms.ts';
import type { WaitQuestion } from './judge/question.ts';
import { judgeStatus } from './judge/status.ts';
import { judgeWait } from './judge/wait.ts';
import type { RunRecord } from './record.ts';
import type { Service } from './services.ts';
import { serversIn, type Target } from './targets.ts';
import { conditionsOf, Evidence, isNginxValid, observe } from './truth.ts';

/** A bound for what hangs. */
const WAIT_TIMEOUT = '--timeout=90s';
/** The time that a trouble needs to begin. */
const LULL_MS = 1_000;
/** Most scripts don't pass `--strict`. */
const STRICT_CHANCE = 0.3;

/** Runs commands on the host. Each goes into the trace, and each answer goes to the judge. */
export class Operator {
  readonly host: Host;
  readonly record: RunRecord;
  readonly dice: Dice;
  readonly #harms = new Harms();
  #texts = 0;
  /** How much of confetd's log is in the trace. */
  #logged: number;

  constructor(host: Host, dice: Dice, record: RunRecord) {
    this.host = host;
    this.record = record;
    this.dice = dice;
    this.#logged = host.daemon.process.stderr.length;
  }

  /** Runs `put --wait`, or `del --wait` if there is no value. A change that is refused is repeated with `--check=false`. */
  async set(
    target: Target,
    name: string,
    value: string | undefined,
    { isDrain = false, isForced = false } = {},
  ): Promise<WaitAnswer> {
    const { store } = this.host;
    const key = `/${target.name}/${name}`;
    const earlier = store.get(key);
    const wasSound = !conditionsOf(this.host, target).some((one) => OBSTACLES.includes(one));
    if (value === undefined) store.delete(key);
    else store.set(key, value);
    const args = [
      ...(value === undefined ? ['del', key] : ['put', key, value]),
      isDrain ? '--drain' : '--wait',
      ...(isForced ? ['--check=false'] : []),
    ];
    const removesLastServer = name.startsWith('servers/') && serversIn(this.host.keysOf(target)).length === 0;
    const isStrict = this.dice.chance(STRICT_CHANCE);
    const question = { target, key: name, isChange: earlier !== value, isDrain, isStrict, isForced };
    const answer = await this.#wait(args, { ...question, removesLastServer, wasSound });
    if (answer.isStored || isForced) return answer;
    this.record.count('refusals');
    if (store.get(key) !== earlier) throw new Error(`${key} has changed, although the command was refused`);
    return await this.set(target, name, value, { isDrain, isForced: true });
  }

  /** Gives the key `text` a value that no key has had. */
  change(target: Target): Promise<WaitAnswer> {
    return this.set(target, 'text', `v${++this.#texts}`);
  }

  /** Puts a value that a key already has, as when a deployment is run again. */
  repeat(target: Target): Promise<WaitAnswer> {
    const keys = this.host.keysOf(target);
    const name = keys.has('text') ? 'text' : [...keys.keys()][0];
    return name === undefined ? this.change(target) : this.set(target, name, keys.get(name));
  }

  waitForAll(isStrict = this.dice.chance(STRICT_CHANCE)): Promise<WaitAnswer> {
    return this.#wait(['wait'], { isChange: false, isDrain: false, isStrict });
  }

  async status(flags = ['--local']): Promise<StatusAnswer> {
    const before = await observe(this.host);
    const startMs = performance.now();
    const answer = readStatus(await this.confetctl('status', ...flags, '-w', 'json'), this.host.targets);
    const durationMs = performance.now() - startMs;
    this.record.log(`    ${summaryOf(answer)}`);
    const evidence = new Evidence(before, await observe(this.host));
    this.record.judged(judgeStatus(answer, evidence, durationMs), evidence);
    return answer;
  }

  /** The status for polling, which is neither judged nor traced. */
  async glance(): Promise<StatusAnswer> {
    return readStatus(await this.host.daemon.confetctl('status', '--local', '-w', 'json'), this.host.targets);
  }

  /** Waits for a pause between confetd's attempts. A stop during an attempt, for example, would pass for a crash. */
  async awaitLull(): Promise<void> {
    await eventually(
      async () => {
        const { targets } = await this.glance();
        const isBusy = ({ target, state, retryAtMs = Number.POSITIVE_INFINITY }: TargetStatus): boolean =>
          target.service !== undefined && (state === 'pending' || retryAtMs < Date.now() + LULL_MS);
        expect(targets.filter(isBusy).map(({ target }) => target.name)).toEqual([]);
      },
      { timeoutMs: 90_000 },
    );
  }

  /** Asks in every way how the host is. The answers must agree, unless confetd has done something meanwhile. */
  async survey(): Promise<void> {
    const wait = await this.waitForAll();
    const local = await this.status();
    const all = await this.status([]);
    const succeedsAsText = (await this.confetctl('status')).code === 0;
    const isReady = (await get(this.host.daemon.clientPort, '/readyz/render'))?.status === 200;
    const exported = await exportedProblems(this.host.daemon.endpoint);
    const truth = await observe(this.host);
    if (isAtRest(local, await this.glance()))
      this.record.judged(judgeAgreement({ wait, local, all, succeedsAsText, isReady, exported, truth }));
  }

  /** Runs an advised command, and learns what it has done to the keys. */
  async follow(advice: readonly string[]): Promise<Result> {
    this.record.count('followed advice');
    const result = await this.confetctl(...advice);
    await this.#readKeys();
    return result;
  }

  async #readKeys(): Promise<void> {
    const lines = (await this.host.daemon.confetctl('get', '--prefix', '/')).stdout.split('\n');
    this.host.store.clear();
    for (let at = 1; at < lines.length; at += 2) this.host.store.set(lines[at - 1] ?? '', lines[at] ?? '');
  }

  async restartConfetd(meanwhile?: () => unknown): Promise<void> {
    await this.host.daemon.stop();
    meanwhile?.();
    this.log('restart confetd');
    this.#logged = 0;
    await this.host.daemon.restart();
  }

  /** Like `nginx -t && nginx -s reload`. */
  async reload(service: Service): Promise<void> {
    if (service.state !== 'running' || (service === this.host.nginx && !isNginxValid(this.host))) return;
    this.log(`reload ${service.name} by hand`);
    await service.reload();
  }

  async confetctl(...args: readonly string[]): Promise<Result> {
    this.log(`$ confetctl ${args.join(' ')}`);
    const result = await this.host.daemon.confetctl(...args);
    this.log(`    exit ${result.code}\n${result.stderr}`);
    return result;
  }

  /** Adds a line to the trace, after what confetd has logged meanwhile. */
  log(text: string): void {
    const { stderr } = this.host.daemon.process;
    const news = stderr.slice(this.#logged).trimEnd();
    this.#logged = stderr.length;
    if (news !== '') this.record.log(`    ${news.replace(/^/gm, '| ')}`);
    this.record.log(text);
  }

  async #wait(command: readonly string[], question: WaitQuestion): Promise<WaitAnswer> {
    const before = await observe(this.host);
    const flags = [...(question.isStrict ? ['--strict'] : []), WAIT_TIMEOUT, '-w', 'json'];
    const answer = readWait(await this.confetctl(...command, ...flags), this.host.targets);
    if (!answer.isStored) await this.#readKeys();
    const evidence = new Evidence(before, await observe(this.host));
    this.#harms.learn(question, evidence);
    this.record.judged(judgeWait(question, answer, evidence, this.#harms), evidence);
    return answer;
  }
}
