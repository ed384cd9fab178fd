import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeMemory } from '../../../../src/lib/node/memory.ts';

test("a render in the main thread may use no more than the container's memory", () => {
  const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(128 * 2 ** 20);
  onTestFinished(() => limit.mockRestore());
  expect(new NodeMemory().limitBytes).toBe(128 * 2 ** 20);
  limit.mockReturnValue(0);
  expect(new NodeMemory().limitBytes).toBeGreaterThan(128 * 2 ** 20);
});
