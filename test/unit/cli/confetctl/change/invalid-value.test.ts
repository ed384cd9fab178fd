import { expect, test } from 'vitest';
import { refuseInvalidValue } from '../../../../../src/cli/confetctl/change/invalid-value.ts';

const put = { key: Buffer.from('/web/a'), value: Buffer.from('x') };

/** A client whose daemon rejects the value after some time. */
const answeringAfter = (delayMs: number) => ({
  async renderValidate(_keys: unknown, timeoutMs: number) {
    if (timeoutMs < delayMs) throw new Error('timed out');
    const rejection = {
      dest: '/a',
      key: '/web/a',
      code: 'KeysSkipped',
      template: 'a.hbs',
      problem: 'its value must be IP:PORT',
    };
    return { rejections: [rejection], mayReveal: false };
  },
});

test('a short --timeout lets no invalid value pass, but a renderer that hangs does', async () => {
  await expect(refuseInvalidValue(answeringAfter(2_500), [put], 1_000)).rejects.toThrow('IP:PORT');
  await expect(refuseInvalidValue(answeringAfter(60_000), [put], 300_000)).resolves.toBeUndefined();
});

test('a daemon that ignores --reveal is named as the cause', async () => {
  await expect(refuseInvalidValue(answeringAfter(0), [put], 1_000, true)).rejects.toThrow(
    'too old for --reveal',
  );
});
