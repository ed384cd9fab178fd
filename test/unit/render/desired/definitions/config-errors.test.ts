import { expect, test } from 'vitest';
import { inSubtrees } from '../../../../../src/render/backends/subtree.js';
import type { Configuration, Resource } from '../../../../../src/render/confdir/types.js';
import { errorsOf } from '../../../../../src/render/desired/definitions/config-errors.js';

const resource = (file: string, service: string | undefined, subtree: string) =>
  ({
    position: { file, line: 1, column: 1 },
    subtrees: [subtree],
    service: service && { name: service },
  }) as unknown as Resource;
const problem = (file: string, service?: string) =>
  ({ severity: 'error', file, line: 1, column: 1, message: 'wrong', ...(service && { service }) }) as const;

test('an error concerns the keys of its file, or of the services that use the recipe', () => {
  const configuration: Configuration = {
    resources: [resource('/c/a.toml', 'web', '/a'), resource('/c/b.toml', undefined, '/b')],
    hooks: [],
    problems: [
      problem('/c/b.toml'),
      problem('/c/never-valid.toml'),
      problem('/s/web.toml', 'web'),
      problem('/s/unused.toml', 'unused'),
    ],
  };
  const read = ['/a/1', '/b/1', '/c/1'].map((key) =>
    errorsOf(configuration)
      .filter(({ subtrees }) => inSubtrees(subtrees, key))
      .map(({ file }) => file),
  );
  expect(read).toEqual([
    ['/c/never-valid.toml', '/s/web.toml'],
    ['/c/b.toml', '/c/never-valid.toml'],
    ['/c/never-valid.toml'],
  ]);
});
