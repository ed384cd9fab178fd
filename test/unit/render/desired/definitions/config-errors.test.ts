import { expect, test } from 'vitest';
import { inSubtrees } from '../../../../../src/backends/subtree.ts';
import type { Configuration, Resource } from '../../../../../src/render/confdir/types.ts';
import { errorsOf } from '../../../../../src/render/desired/definitions/config-errors.ts';

const resource = (file: string, service: string | undefined, subtree: string) =>
  ({
    position: { file, line: 1, column: 1 },
    subtrees: [subtree],
    service: service && { name: service },
  }) as unknown as Resource;
const problem = (file: string, service?: string) =>
  ({ severity: 'error', file, line: 1, column: 1, message: 'wrong', ...(service && { service }) }) as const;

test('an error concerns the keys that its file declares, all keys if those are unknown, and none for a recipe', async () => {
  const configuration: Configuration = {
    resources: [resource('/c/a.toml', 'web', '/a')],
    rejected: [resource('/c/b.toml', undefined, '/b')],
    hooks: [],
    problems: [problem('/c/b.toml'), problem('/c/never-valid.toml'), problem('/s/web.toml', 'web')],
  };
  const errors = await errorsOf(configuration, {
    isOccupied: async () => false,
    isInvalidFromStart: () => false,
  });
  const read = ['/a/1', '/b/1'].map((key) =>
    errors.filter(({ subtrees }) => inSubtrees(subtrees, key)).map(({ file }) => file),
  );
  expect(read).toEqual([['/c/never-valid.toml'], ['/c/b.toml', '/c/never-valid.toml']]);
});
