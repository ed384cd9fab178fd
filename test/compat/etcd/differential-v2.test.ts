import { expect, test } from 'vitest';
import { Prng } from '../../../src/store/raft/prng.ts';
import { startEtcdProgram } from '../../support/etcd.ts';
import { etcdWithV2 } from '../../support/peers.ts';
import { startServer } from './servers.ts';
import { type Group, type Response, replay } from './v2-recording.ts';

/** Set TEST_SEEDS=7 to repeat one seed, or TEST_SEEDS=1,2,3 for several. */
const SEEDS = (process.env.TEST_SEEDS ?? '1,2').split(',').map(Number);
const STEPS = 400;

const PATHS = ['/a', '/a/b', '/a/b/c', '/a/_h', '/a-', '/a-/b', '/b', '/b/a'];
const EMPTY_RESPONSE: Response = { status: 0, head: {}, body: '' };

type Step = Group['steps'][number];

/** Generates a request. There are few paths, so files and directories often conflict. */
function randomStep(prng: Prng): Step {
  const pick = <T>(items: readonly [T, ...T[]]): T => items[prng.below(items.length)] ?? items[0];
  const m = pick(['PUT', 'PUT', 'PUT', 'POST', 'DELETE', 'DELETE', 'GET']);
  const path = `/v2/keys${PATHS[prng.below(PATHS.length)]}`;
  if (m === 'GET') return { m, p: `${path}?recursive=${prng.chance(0.5)}`, want: EMPTY_RESPONSE };
  const form: Record<string, string> = {};
  const maybe = (name: string, probability: number, value: string) => {
    if (prng.chance(probability)) form[name] = value;
  };
  maybe('dir', 0.25, 'true');
  maybe('recursive', 0.4, 'true');
  maybe('prevExist', 0.3, String(prng.chance(0.5)));
  maybe('prevValue', 0.15, pick(['x', 'y']));
  maybe('prevIndex', 0.15, `{+${prng.below(STEPS / 2)}}`);
  maybe('value', 0.7, pick(['', 'x', 'y']));
  maybe('ttl', 0.2, '1000');
  if ('ttl' in form && !('value' in form)) maybe('refresh', 0.5, 'true');
  if (m !== 'DELETE') return { m, p: path, form, want: EMPTY_RESPONSE };
  const query = Object.entries(form).map(([name, value]) => `${name}=${value}`);
  return { m, p: `${path}?${query.join('&')}`, want: EMPTY_RESPONSE };
}

/** Masks the remaining TTL, which depends on when the request was served. */
function withoutTtl({ body, ...rest }: Response): Response {
  return { ...rest, body: JSON.stringify(body).replace(/"ttl":\d+/g, '"ttl":"T"') };
}

const etcd = etcdWithV2();

test.skipIf(etcd === undefined).each(SEEDS)(
  'random requests to the v2 API get the responses of a real etcd: seed %i',
  async (seed) => {
    const prng = new Prng(seed);
    const first = { m: 'PUT', p: '/v2/keys/first', form: { value: '1' }, want: EMPTY_RESPONSE };
    const group = {
      group: `seed ${seed}`,
      steps: [first, ...Array.from({ length: STEPS }, () => randomStep(prng))],
    };
    const servers = await Promise.all([
      startEtcdProgram(etcd ?? '', '--enable-v2'),
      startServer('confetd', '--cors=*'),
    ]);
    const [theirs = [], ours = []] = await Promise.all(
      servers.map(({ endpoint }) => replay(endpoint, group)),
    );
    for (const [at, { request, got }] of theirs.entries()) {
      const { form } = group.steps[at] ?? {};
      const context = `step ${at}: ${request} ${JSON.stringify(form ?? {})}`;
      expect(withoutTtl(ours[at]?.got ?? EMPTY_RESPONSE), context).toEqual(withoutTtl(got));
    }
    await Promise.all(servers.map((server) => server.stop()));
  },
  60_000,
);
