import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const [, listed = ''] = readFileSync('docs/how-to/troubleshoot.md', 'utf8').split('\n## Messages\n');

test('docs/how-to/troubleshoot.md lists messages that confetd prints', () => {
  const sources = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.includes('generated'))
    .map((name) => readFileSync(join('src', name), 'utf8'));
  const messages = [...listed.matchAll(/^\| (`.*?) \|/gm)]
    .flatMap(([, cell = '']) => [...cell.matchAll(/`([^`]+)`/g)])
    .map(([, message = '']) => message);
  expect(messages.length).toBeGreaterThan(30);
  // `…` stands for the variable part of a message.
  const unknown = messages.filter(
    (message) => !sources.some((source) => message.split(' … ').every((part) => source.includes(part))),
  );
  expect(unknown).toEqual([]);
});
