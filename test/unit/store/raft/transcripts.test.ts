import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { replay } from './transcript.ts';

const DIRECTORY = new URL('transcripts/', import.meta.url);
const { UPDATE_TRANSCRIPTS } = process.env;
const update = UPDATE_TRANSCRIPTS === '1';

const names = readdirSync(DIRECTORY).filter((name) => name.endsWith('.txt'));

describe('transcripts', () => {
  test('there are some', () => {
    expect(names.length).toBeGreaterThan(14);
  });

  for (const name of names) {
    test(name.replace('.txt', ''), () => {
      const file = new URL(name, DIRECTORY);
      const expected = readFileSync(file, 'utf8');
      const found = replay(expected);
      if (update) writeFileSync(file, found);
      else expect(found).toBe(expected);
    });
  }
});
