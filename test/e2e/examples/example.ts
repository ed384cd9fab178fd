import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Child, type Result, run } from '../../support/child.ts';
import { onFinished } from '../../support/cleanups.ts';
import { claimPort, Daemon, eventually, scratch } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';
import { expectShown } from '../../support/shown-output.ts';
import { fencesOf } from '../docs/resource-page.ts';
import { exec, pathWith, Terminal } from '../docs/terminal.ts';
import { Page } from '../operations/lan.ts';

type Strings = Readonly<Record<string, string>>;

/** A copy of a directory of examples/, in which a user follows the README. What they start ends with the test. */
export class Example {
  readonly directory = scratch();
  /** The variables of all commands. The terminal gets them at the first call of {@link type}. */
  readonly env: Record<string, string> = {};
  readonly #ports = new Map<number, number>();
  #terminal: Terminal | undefined;

  /** Replaces `ports` with free ones in all files. `programs` are shell scripts to put on the PATH, by name. */
  static async copy(name: string, ports: readonly number[] = [], programs: Strings = {}): Promise<Example> {
    const example = new Example();
    example.env.PATH = pathWith({ confetd: exec(CONFETD), confetctl: exec(CONFETCTL), ...programs });
    for (const port of ports) example.#ports.set(port, await claimPort());
    cpSync(join('examples', name), example.directory, { recursive: true });
    const replace = (digits: string): string => `${example.#ports.get(Number(digits)) ?? digits}`;
    for (const file of readdirSync(example.directory, { recursive: true, encoding: 'utf8' })) {
      const path = join(example.directory, file);
      if (statSync(path).isFile()) writeFileSync(path, example.read(file).replace(/\d+/g, replace));
    }
    return example;
  }

  /** The port that has replaced one of the README. */
  port(original: number): number {
    return this.#ports.get(original) ?? original;
  }

  read(file: string): string {
    return readFileSync(join(this.directory, file), 'utf8');
  }

  /** The README's code block that has this label after its language. */
  block(label: string): string {
    const found = fencesOf(this.read('README.md')).find(({ info }) => info === label);
    if (found === undefined) throw new Error(`the README has no block "${label}"`);
    return found.text;
  }

  /** Runs `confetd --confdir .` on free ports. */
  async startDaemon(program = CONFETD, flags: readonly string[] = []): Promise<Daemon> {
    const daemon = await Daemon.start({
      program,
      cwd: this.directory,
      args: ['--confdir', '.', ...flags],
      env: this.env,
    });
    onFinished(async () => {
      await daemon.stop();
    });
    this.env.ETCDCTL_ENDPOINTS = daemon.endpoint;
    return daemon;
  }

  /** Types a block into a terminal that keeps its variables and jobs, and expects each command to succeed. */
  async type(label: string): Promise<string> {
    this.#terminal ??= new Terminal(this.directory, this.env);
    const { output, failed } = await this.#terminal.type(this.block(label));
    expect(failed, output).toEqual([]);
    return output;
  }

  /** Like {@link type}, and expects the output that the README shows. There, the copy is /home/you/demo. */
  async follow(label: string): Promise<void> {
    const output = (await this.type(label)).replaceAll(this.directory, '/home/you/demo');
    expectShown(output, new Page('the README', this.read('README.md')).outputOf(label));
  }

  /** Starts a block of one command that keeps running, as in a terminal of its own. */
  start(label: string, env: Strings = {}): Child {
    const child = new Child('/bin/bash', ['-c', `exec ${this.block(label)}`], this.#options(env));
    onFinished(async () => {
      await child.end('SIGTERM');
    });
    return child;
  }

  /** Runs commands until one of them fails. */
  run(commands: string, env: Strings = {}): Promise<Result> {
    return run('/bin/bash', ['-ec', commands], { ...this.#options(env), timeoutMs: 60_000 });
  }

  /** Like {@link run}, but expects the exit code 0, and returns standard output. */
  async succeed(commands: string, env: Strings = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(commands, env);
    expect(code, `${commands}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Starts a script that prints lists. `list` returns the newest one. The script's processes end with the test. */
  async startScript(command: readonly string[], env: Strings = {}) {
    // timeout(1) passes a signal on to the whole process group.
    const script = new Child('timeout', ['600', ...command], this.#options(env));
    onFinished(async () => {
      await script.end('SIGTERM');
    });
    await script.until(() => script.stdout.includes('\n'), 'a list');
    return { script, list: (): Strings => JSON.parse(script.stdout.split('\n').at(-2) ?? '') };
  }

  /** Repeats the commands of a block, which follow `$ `, until they print its other lines. */
  async shows(label: string): Promise<void> {
    const block = this.block(label);
    const commands = block.match(/(?<=^\$ ).*\n/gm)?.join('') ?? '';
    const stdout = block.replace(/^\$ .*\n/gm, '').replaceAll('…', this.directory);
    await eventually(async () => expect(await this.run(commands)).toMatchObject({ code: 0, stdout }));
  }

  #options(env: Strings) {
    return { cwd: this.directory, env: { ...this.env, ...env } };
  }
}
