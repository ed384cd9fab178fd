import { expect, test } from 'vitest';
import { fileLines } from '../../../../../src/cli/confetctl/files/renderer.ts';
import { RenderedFile } from '../../../../../src/proto/generated/render.ts';

test('files that a wait has changed alike share a line, with the longest latency', () => {
  const files = Array.from({ length: 200 }, (_, index) =>
    RenderedFile.fromPartial({
      dest: `/t/${index}`,
      revision: 7,
      latencyMs: index,
      activation: index === 5 ? 'updated' : 'reloaded',
    }),
  );
  expect(fileLines(files).trimEnd().split('\n')).toEqual([
    expect.stringMatching(/^\/t\/0, \/t\/1, \/t\/2 and 196 more +rev 7 +199\S* ms +reloaded$/),
    expect.stringMatching(/^\/t\/5 +rev 7 .* updated$/),
  ]);
});
