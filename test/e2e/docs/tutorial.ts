import { join } from 'node:path';
import { expect } from 'vitest';
import { scratch } from '../../support/daemon.ts';
import { expectShown } from '../../support/shown-output.ts';
import { Page } from '../operations/lan.ts';
import { fencesOf } from './resource-page.ts';
import { Terminal } from './terminal.ts';

type Env = Readonly<Record<string, string>>;

interface Step {
  /** How many commands of the block are meant to fail. */
  readonly failures?: number;
  /** What to type instead of the block, where the page tells its reader to adapt it. */
  readonly commands?: string;
  /** Removes what varies between runs, from both the real output and the page's. */
  readonly normalize?: (output: string) => string;
}

/** What bash prints when a background job has ended. */
const JOB_NOTICE = /^(\[\d+\]|\S*bash: line \d+: +\d+ Terminated).*\n/gm;

export const sortLines = (text: string): string => text.split('\n').sort().join('\n');

/** A user who types a tutorial into one terminal. On the pages, their home is /home/you. */
export class Tutorial {
  readonly home = scratch();
  readonly page: Page;
  readonly terminal: Terminal;
  readonly #text: string;
  readonly #typed = new Set(['build', 'install']);

  private constructor(text: string, env: Env) {
    this.#text = text;
    // Page removes the indentation of list items, but these pages have no blocks in lists.
    this.page = new Page('the tutorial', text.replace(/^ {3}/gm, '$&$&'));
    this.terminal = new Terminal(process.cwd(), {
      HOME: this.home,
      npm_config_cache: join(this.home, '.npm'),
      npm_config_offline: 'true',
      ...env,
    });
  }

  /** Follows the page until confetd is installed. The checkout is already built. */
  static async install(text: string, env: Env = {}): Promise<Tutorial> {
    const tutorial = new Tutorial(text, env);
    expect(tutorial.page.block('build')).toBe('npm ci && npm run build\n');
    expect(await tutorial.terminal.type(tutorial.page.block('install'))).toMatchObject({ failed: [] });
    return tutorial;
  }

  /** Types a block, and fails unless it prints what the page shows. */
  async type(
    label: string,
    { failures = 0, commands, normalize = (text) => text }: Step = {},
  ): Promise<string> {
    this.#typed.add(label);
    const { output, failed } = await this.terminal.type(commands ?? this.page.block(label));
    expect(failed, output).toHaveLength(failures);
    const asOnPage = output.replaceAll(this.home, '/home/you').replace(JOB_NOTICE, '');
    expectShown(normalize(asOnPage), normalize(this.page.outputOf(label)));
    return output;
  }

  expectAllTyped(): void {
    const blocks = fencesOf(this.#text).filter(({ language }) => language === 'sh');
    expect([...this.#typed]).toEqual(blocks.map(({ info }) => info));
  }
}
