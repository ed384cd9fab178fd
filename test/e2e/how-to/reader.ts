import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Child, type Result, run } from '../../support/child.ts';
import { claimPort, Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { expectShown } from '../../support/shown-output.ts';
import { fencesOf } from '../docs/resource-page.ts';
import { Page } from '../operations/lan.ts';

/** Removes the lines in which a drain says what it is waiting for. */
export function withoutDrainProgress(output: string): string {
  return output.replace(/^draining .*: waiting for .*\n/gm, '');
}

/** The text of a guide such as `nginx`, or of its section with a heading of level two, as in `nginx: One site`. */
function readGuide(name: string): string {
  const [page, heading] = name.split(/: (.*)/);
  const text = readFileSync(`docs/how-to/${page}.md`, 'utf8');
  if (heading === undefined) return text;
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page}.md has no heading "## ${heading}"`);
  return section;
}

/** A user who follows a how-to page in an empty directory. Everything that they start ends with the test. */
export class Reader {
  readonly directory = scratch();
  readonly #text: string;
  readonly #env: Record<string, string>;

  private constructor(text: string) {
    this.#text = text;
    const bin = scratch();
    for (const [name, program] of Object.entries({ confetd: CONFETD, confetctl: CONFETCTL })) {
      writeFiles(bin, { [name]: `#!/bin/sh\nexec ${inShell(program)} "$@"\n` });
      chmodSync(join(bin, name), 0o755);
    }
    this.#env = { PATH: `${bin}:${process.env.PATH}` };
  }

  /**
   * Opens a guide or one of its sections, and saves each block that is labeled with a file name. The page's `ports` are
   * replaced by free ones, and `replacements` adapts other text to the test, such as `/etc/`.
   */
  static async open(
    name: string,
    ports: readonly number[] = [],
    replacements: Readonly<Record<string, string>> = {},
  ): Promise<Reader> {
    let text = readGuide(name);
    for (const port of ports)
      text = text.replaceAll(new RegExp(`\\b${port}\\b`, 'g'), `${await claimPort()}`);
    for (const [from, to] of Object.entries(replacements)) text = text.replaceAll(from, to);
    const reader = new Reader(text);
    for (const { info, text: content } of fencesOf(text))
      if (/^\S+\.\w+$/.test(info)) writeFiles(reader.directory, { [info]: content });
    return reader;
  }

  block(label: string): string {
    return new Page('the how-to page', this.#text).block(label);
  }

  /** The inline code of the page that begins with `start`. */
  inline(start: string): string {
    const found = this.#text.match(/(?<=`)[^`\n]+(?=`)/g)?.find((code) => code.startsWith(start));
    if (found === undefined) throw new Error(`the page has no command that begins with "${start}"`);
    return found;
  }

  /** Starts the daemon on free ports, by default with the page's first inline command for it. */
  async startDaemon(
    args = this.inline('confetd --').split(' ').slice(1),
    cwd = this.directory,
  ): Promise<Daemon> {
    const daemon = await Daemon.start({ cwd, args });
    onTestFinished(async () => {
      await daemon.stop();
    });
    this.#env.ETCDCTL_ENDPOINTS = daemon.endpoint;
    return daemon;
  }

  /** Runs commands until one of them fails. */
  run(commands: string, env: Readonly<Record<string, string>> = {}, timeoutMs?: number): Promise<Result> {
    const options = { cwd: this.directory, env: { ...this.#env, ...env }, ...(timeoutMs && { timeoutMs }) };
    return run('/bin/sh', ['-ec', commands], options);
  }

  /** Runs a block of the page, and fails unless it exits with `code` and prints what the page shows. */
  async follow(label: string, code = 0): Promise<string> {
    const result = await this.run(`exec 2>&1\n${this.block(label)}`);
    this.expectOutput(label, result.stdout);
    expect(result.code, result.stdout).toBe(code);
    return result.stdout;
  }

  /** Fails unless the page shows this output for the block. On the pages, the reader's directory is /home/you/demo. */
  expectOutput(label: string, output: string): void {
    const shown = new Page('the how-to page', this.#text).outputOf(label);
    // Whether a drain has to wait depends on timing, unless the page makes it wait.
    const steady = shown.includes('draining ') ? output : withoutDrainProgress(output);
    expectShown(steady.replaceAll(this.directory, '/home/you/demo'), shown);
  }

  /** Like {@link run}, for commands that leave jobs in the background. Rejects if one of them fails. */
  async runWithJobs(commands: string): Promise<string> {
    const script = `trap 'kill $(jobs -p)' EXIT\n${commands}echo all started\nwait`;
    const shell = new Child('/bin/bash', ['-ec', script], { cwd: this.directory, env: this.#env });
    onTestFinished(async () => {
      await shell.end('SIGTERM');
    });
    await shell.printed('all started\n');
    return shell.stdout.slice(0, shell.stdout.indexOf('all started\n'));
  }

  /** Like {@link follow}, for a block that leaves jobs in the background. */
  async followWithJobs(label: string): Promise<void> {
    this.expectOutput(label, await this.runWithJobs(`exec 2>&1\n${this.block(label)}`));
  }

  /** Stops the page's service at the end of the test, with the command that the page gives. */
  stopServiceAfterTest(): void {
    onTestFinished(async () => {
      await this.run(this.inline('kill '));
    });
  }
}
