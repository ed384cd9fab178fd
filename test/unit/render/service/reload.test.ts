import { expect, test } from 'vitest';
import { needsRestart } from '../../../../src/render/service/reload.js';
import { webSpec } from './fake-web-server.js';

test('a service is restarted for settings that it reads only at startup', () => {
  const spec = { ...webSpec, restartFor: ['^listen .*'] };
  const change = (before: string | undefined, after: string) => [
    {
      dest: '/etc/web.conf',
      before: before === undefined ? undefined : Buffer.from(before),
      after: Buffer.from(after),
    },
  ];
  expect(needsRestart(spec, change('listen 80\na', 'b\nlisten 80'))).toBe(false);
  expect(needsRestart(spec, change('listen 80', 'listen 81'))).toBe(true);
  expect(needsRestart(spec, change('listen 80', 'listen 80\nlisten 81'))).toBe(true);
  // What the service runs with isn't known.
  expect(needsRestart(spec, change(undefined, 'listen 80'))).toBe(true);
  expect(needsRestart(webSpec, change('listen 80', 'listen 81'))).toBe(false);
});
