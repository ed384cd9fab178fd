import { expect, test } from 'vitest';
import type { Memory } from '../../../src/lib/io/memory.ts';
import { MemoryBudget } from '../../../src/templates/memory-budget.ts';
import { compile, renderContext } from './support.ts';

const MIB = 1024 * 1024;

/** Sizes are in MiB. */
class FakeMemory implements Memory {
  readonly limitBytes: number;
  live: number;
  garbage = 0;
  collections = 0;

  constructor(limit: number, live: number) {
    this.limitBytes = limit * MIB;
    this.live = live;
  }

  usedBytes(): number {
    return (this.live + this.garbage) * MIB;
  }

  collectGarbage(): void {
    this.garbage = 0;
    this.collections++;
  }
}

test.each([
  ['a large host', 4096, 1000, 64, 384],
  ['a small output limit', 4096, 1000, 1, 256],
  ['a larger output limit', 4096, 1000, 128, 768],
  ['a small host', 512, 62, 64, 150],
])(
  'with %s, a render may add its budget to the memory that the keys use',
  (_, limit, keys, output, allowed) => {
    const memory = new FakeMemory(limit, keys);
    const [first, second] = [1, 2].map(() => new MemoryBudget(memory, output * MIB));
    memory.live += allowed;
    expect(first?.check(0)).toBeUndefined();
    memory.live++;
    expect(second?.check(0)).toContain(`memory limit of ${allowed} MiB`);
  },
);

test("garbage doesn't count, and isn't collected at every check", () => {
  const memory = new FakeMemory(4096, 0);
  const budget = new MemoryBudget(memory, MIB);
  memory.live = 256;
  for (let step = 0; step < 200; step++) {
    memory.garbage++;
    expect(budget.check(0)).toBeUndefined();
  }
  expect(memory.collections).toBe(4);
});

test('a text is rejected before a function processes it, if the result might not fit', () => {
  const budget = new MemoryBudget(new FakeMemory(512, 100), 64 * MIB);
  expect(budget.check(10 * MIB)).toBeUndefined();
  expect(budget.check(20 * MIB)).toContain("renderer's memory limit of 512 MiB");
});

test('large output is rejected while buffers keep the thread above its limit', async () => {
  const template = await compile('x'.repeat(100_000));
  const context = { ...renderContext({}), memory: new FakeMemory(512, 600) };
  expect(() => template.render(context)).toThrow(/^t\.hbs:1:1: .*memory limit/);
});
