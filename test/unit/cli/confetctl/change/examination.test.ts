import { expect, test } from 'vitest';
import { Examination } from '../../../../../src/cli/confetctl/change/examination.ts';
import type { Method } from '../../../../../src/client/index.ts';
import { ConfetdError, type ErrorCode } from '../../../../../src/lib/index.ts';
import { NodeClock, NodeRandom } from '../../../../../src/lib/node/index.ts';
import {
  RejectedValue,
  RenderService,
  RenderValidateResponse,
} from '../../../../../src/proto/generated/render.ts';

const put = { key: Buffer.from('/web/a'), value: Buffer.from('x') };
const INVALID = { key: '/web/a', code: 'KeysSkipped', template: 'a.hbs', problem: 'must be IP:PORT' };

type Answer = ErrorCode | readonly Partial<RejectedValue>[];

/** An examination at endpoints that give these answers, one after the other. */
function examinationAt(answers: Record<string, Answer[]>, reveal = false): Examination {
  const client = {
    endpoints: Object.keys(answers),
    async callAt<Response>(endpoint: string, method: Method<never, Response>) {
      expect(method).toBe(RenderService.validate);
      const answer = answers[endpoint]?.shift() ?? 'internal';
      if (typeof answer === 'string') throw new ConfetdError(answer, `${endpoint}: ${answer}`);
      const rejections = answer.map((one) => RejectedValue.fromPartial(one));
      return RenderValidateResponse.fromPartial({ rejections }) as Response;
    },
  };
  return new Examination(
    client,
    { clock: new NodeClock(), random: new NodeRandom() },
    { timeout: 1_000, reveal },
  );
}

const validate = (answers: Record<string, Answer[]>, reveal = false): Promise<void> =>
  examinationAt(answers, reveal).validate([put], {});

test('silence and errors are no pass', async () => {
  await expect(validate({ a: ['deadline_exceeded'] })).rejects.toThrow(/a: deadline.*--check=false/s);
  await expect(validate({ a: ['internal'] })).rejects.toThrow('--check=false');
});

test('the next endpoint is asked after silence, and one that is not ready is asked again', async () => {
  const answers: Record<string, Answer[]> = { a: ['deadline_exceeded'], b: ['unavailable', [INVALID]] };
  await expect(validate(answers)).rejects.toThrow('"/web/a" would be invalid');
});

test('an endpoint that was unavailable is not asked first again', async () => {
  const examination = examinationAt({ a: ['unavailable'], b: [[], [INVALID]] });
  await examination.validate([put], {});
  await expect(examination.validate([put], {})).rejects.toThrow('"/web/a" would be invalid');
});

test.each(['unimplemented', 'failed_precondition', 'permission_denied'] as const)(
  'the change passes if the endpoint answers %s',
  async (code) => {
    await expect(validate({ a: [code] })).resolves.toBeUndefined();
  },
);

test('a failed check names its file', async () => {
  const failed = { dest: '/a.conf', code: 'CheckFailed', template: 'a.hbs', problem: 'bad port' };
  await expect(validate({ a: [[failed]] })).rejects.toThrow(
    'the change would break /a.conf\n    a.hbs: bad port\nTo store it anyway, add --check=false.',
  );
});

test('a daemon that ignores --reveal is named as the cause', async () => {
  await expect(validate({ a: [[INVALID]] }, true)).rejects.toThrow('too old for --reveal');
});
