import { randomInt } from 'node:crypto';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { Child } from '../../support/child.ts';
import { onFinished } from '../../support/cleanups.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { type CommandLine, inShell } from '../../support/programs.ts';

/** A line of shell that runs a program with the script's arguments. */
export const exec = (program: CommandLine): string => `exec ${inShell(program)} "$@"`;

/** Creates shell scripts in a new directory, and returns a PATH that starts with it. */
export function pathWith(scripts: Readonly<Record<string, string>>): string {
  const bin = scratch();
  for (const [name, script] of Object.entries(scripts)) {
    writeFiles(bin, { [name]: `#!/bin/sh\n${script}\n` });
    chmodSync(join(bin, name), 0o755);
  }
  return `${bin}:${process.env.PATH}`;
}

/** A replacement for `127.0.0.`, on whose addresses the default ports are free. */
export const freeLoopbackNetwork = (): string => `127.${randomInt(1, 250)}.${randomInt(250)}.`;

const DONE = '<done>\n';
const FAILED = /<failed: (.*)>\n/g;

/** A shell that keeps its directory, variables and jobs between commands. Its jobs end with the test. */
export class Terminal {
  readonly #shell: Child;

  constructor(cwd: string, env: Readonly<Record<string, string>>) {
    this.#shell = new Child('/bin/bash', [], { cwd, env, open: true });
    this.#shell.write(`exec 2>&1; set -m
      trap 'echo "<failed: $BASH_COMMAND>"' ERR
      trap 'for job in $(jobs -p); do kill -KILL -- -$job; done' EXIT\n`);
    onFinished(async () => {
      await this.#shell.end('SIGTERM');
    });
  }

  /** Resolves with what the commands have printed on both streams, and with those that failed. */
  async type(commands: string): Promise<{ readonly output: string; readonly failed: readonly string[] }> {
    const start = this.#shell.stdout.length;
    // An interactive shell forgets finished jobs at each prompt, and then reuses their numbers. `jobs` does the same.
    this.#shell.write(`{\n${commands}\n} </dev/null; jobs >/dev/null; printf '${DONE}'\n`);
    await this.#shell.until(() => this.#shell.stdout.includes(DONE, start), `the end of ${commands}`, 90_000);
    const text = this.#shell.stdout.slice(start, this.#shell.stdout.indexOf(DONE, start));
    return {
      output: text.replace(FAILED, ''),
      failed: [...text.matchAll(FAILED)].map(([, command = '']) => command),
    };
  }
}
