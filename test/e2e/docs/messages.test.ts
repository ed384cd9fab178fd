import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const [, listed = ''] = readFileSync('docs/how-to/troubleshoot.md', 'utf8').split('\n## Messages\n');

const sources = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.(tsx?|toml|hbs)$/.test(name) && !name.includes('generated'))
  .map((name) => ({ name, text: readFileSync(join('src', name), 'utf8') }));

test('docs/how-to/troubleshoot.md lists messages that confetd prints', () => {
  const messages = [...listed.matchAll(/^\| (`.*?) \|/gm)]
    .flatMap(([, cell = '']) => [...cell.matchAll(/`([^`]+)`/g)])
    .map(([, message = '']) => message);
  expect(messages.length).toBeGreaterThan(30);
  // `…` stands for the variable part of a message.
  const unknown = messages.filter(
    (message) => !sources.some(({ text }) => message.split(' … ').every((part) => text.includes(part))),
  );
  expect(unknown).toEqual([]);
});

test('messages have the apostrophe of the keyboard, so that a search finds them', () => {
  expect(sources.filter(({ text }) => text.includes('\u2019')).map(({ name }) => name)).toEqual([]);
});
