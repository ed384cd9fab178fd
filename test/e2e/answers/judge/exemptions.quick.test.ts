import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EXEMPTIONS } from './exemptions.ts';

test.for(Object.entries(EXEMPTIONS))('the docs admit the exemption %s', ([, { page, says }]) => {
  expect(readFileSync(`docs/${page}`, 'utf8').includes(says), `docs/${page} says "${says}"`).toBe(true);
});
