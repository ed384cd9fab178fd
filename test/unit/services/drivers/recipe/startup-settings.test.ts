import { expect, test } from 'vitest';
import { compareStartupSettings } from '../../../../../src/services/drivers/recipe/startup-settings.ts';
import { webSpec } from '../../fake-web-server.ts';

const spec = { ...webSpec, restartFor: ['^listen .*'] };
const change = (before: string | undefined, after: string) => ({
  dest: '/etc/web.conf',
  before: before === undefined ? undefined : Buffer.from(before),
  after: Buffer.from(after),
});

test.each([
  ['listen 80\na', 'b\nlisten 80', 'same', ''],
  ['listen 80', 'listen 81', 'different', 'listen 81'],
  ['listen 80', 'listen 80\nlisten 81', 'different', 'listen 81'],
  ['listen 80\nlisten 81', 'listen 81', 'different', 'listen 80'],
  [undefined, 'listen 80', 'unknown', ''],
])('the startup settings of %j and %j: %s', (before, after, state, example) => {
  expect(compareStartupSettings(spec, change(before, after))).toMatchObject({ state, example });
});

test('a new file has had no settings, and a service without patterns has none', () => {
  expect(compareStartupSettings(spec, { ...change(undefined, 'listen 80'), isNew: true }).state).toBe(
    'different',
  );
  expect(compareStartupSettings(webSpec, change('listen 80', 'listen 81')).state).toBe('same');
});

test('later changes are compared with what the service has started with', () => {
  const { loaded } = compareStartupSettings(spec, change('listen 80', 'listen 81'));
  expect(compareStartupSettings(spec, change('listen 81', 'listen 81\na'), loaded).state).toBe('different');
  expect(compareStartupSettings(spec, change('listen 81', 'listen 80'), loaded).state).toBe('same');
});

test('the settings are unknown if the search for them times out', () => {
  const slow = { ...webSpec, restartFor: ['^(?:\\d+)+;|^listen .*'] };
  const file = change('', `${'1'.repeat(100)}\nlisten 81`);
  expect(compareStartupSettings(slow, file).state).toBe('unknown');
});
