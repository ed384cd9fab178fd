import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.js';
import { NIGHTLY } from '../../support/nightly.js';
import { runSession } from './run-session.js';
import { type Command, outputPattern, parseSessions } from './transcript.js';

const sessions = parseSessions(readFileSync('docs/reference/compatibility/tutorials.md', 'utf8'));

/** The tutorials need an etcdctl that still supports API 2. */
const STOCK_ETCDCTL = '/usr/bin/etcdctl';

function supportsApi2(program: string): boolean {
  try {
    const env = { ...process.env, ETCDCTL_API: '2' };
    return execFileSync(program, ['--version'], { env, encoding: 'utf8' }).includes('API version: 2');
  } catch {
    return false;
  }
}

test('docs/reference/compatibility/tutorials.md has all 52 items', () => {
  const numbers = sessions.flatMap(({ items }) => items.map(({ number }) => number));
  expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: 52 }, (_, at) => at + 1));
});

const CLIENTS = [
  ['confetctl', undefined],
  ['stock etcdctl', STOCK_ETCDCTL],
] as const;

describe.skipIf(!canEnterMachine()).each(CLIENTS)('the tutorials’ commands with %s', (_client, etcdctl) => {
  // Sessions that don't call etcdctl would only be repeated.
  const all = sessions.filter(
    ({ before, items }) =>
      etcdctl === undefined ||
      [...before, ...items.flatMap(({ commands }) => commands)].some(({ text }) => text.includes('etcdctl')),
  );
  const isEnabled = etcdctl === undefined || (NIGHTLY && supportsApi2(etcdctl));
  describe.runIf(isEnabled).each(all)('$title', (session) => {
    let printed: ReadonlyMap<Command, string>;
    beforeAll(async () => {
      printed = await runSession(session, etcdctl);
    });

    test.each(session.items)('$number $title', ({ commands }) => {
      expect(commands).not.toEqual([]);
      for (const command of [...session.before, ...commands]) {
        const output = printed.get(command) ?? '';
        if (outputPattern(command.shown).test(output)) continue;
        expect(output, `docs/reference/compatibility/tutorials.md:${command.line}: ${command.text}`).toBe(
          command.shown,
        );
      }
    });
  });
});
