import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { runSession } from './run-session.ts';
import { type Command, outputPattern, parseSessions } from './transcript.ts';

export const sessions = parseSessions(readFileSync('test/compat/tutorials/README.md', 'utf8'));

/** Declares a test for each item of the sessions. Without a command for `etcdctl`, confetctl takes its place. */
export function testSessions(selected: typeof sessions, etcdctl?: string): void {
  describe.each(selected)('$title', (session) => {
    let printed: ReadonlyMap<Command, string>;
    beforeAll(async () => {
      printed = await runSession(session, etcdctl);
    });

    test.each(session.items)('$number $title', ({ commands }) => {
      expect(commands).not.toEqual([]);
      for (const command of [...session.before, ...commands]) {
        const output = printed.get(command) ?? '';
        if (outputPattern(command.shown).test(output)) continue;
        expect(output, `test/compat/tutorials/README.md:${command.line}: ${command.text}`).toBe(
          command.shown,
        );
      }
    });
  });
}
