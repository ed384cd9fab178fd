// Are confetd's answers true, in both directions? A real nginx, a real HAProxy and a hook go through ordinary troubles,
// and each exit code, reason and warning is compared with what requests, processes and files show.
//
//   host, targets, services   the machine, and what confetd manages on it
//   troubles, episode         what happens there
//   operator, advice          the commands that are run
//   truth, answers            what is the case, and what confetctl says
//   judge/                    which differences are wrong, and which are documented
//
// A seed fixes the choices, but not confetd's timers, so a failure may take a few runs to repeat.
import { test } from 'vitest';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { peers } from '../../support/peers.ts';
import { Dice } from './dice.ts';
import { dealTroubles, runEpisode } from './episode.ts';
import { startHost } from './host.ts';
import { Operator } from './operator.ts';
import { RunRecord } from './record.ts';

const EPISODES = 9;
const SEED_COUNT = NIGHTLY ? 30 : 3;
const SEEDS =
  process.env.TEST_SEEDS?.split(',').map(Number) ??
  Array.from({ length: SEED_COUNT }, (_, at) => 100 * SEED + at);

test.skipIf(!peers('nginx', 'haproxy')).for(SEEDS)(
  'all answers are true with seed %i',
  { timeout: 900_000 },
  async (seed) => {
    const host = await startHost();
    const record = new RunRecord();
    const dice = new Dice(seed);
    const operator = new Operator(host, dice, record);
    // The troubles have their own dice, so that they stay the same if an answer changes the course of an episode.
    const troubles = dealTroubles(new Dice(dice.uint32()));
    const failure = (what: string, cause?: unknown): Error =>
      new Error(`${what}\nTo repeat: TEST_SEEDS=${seed} npx vitest run test/e2e/answers\n\n${record.trace}`, {
        cause,
      });

    for (let episode = 1; episode <= EPISODES && record.wrongAnswers.length === 0; episode++) {
      record.log(`===== episode ${episode}`);
      await runEpisode(operator, dice, troubles.next().value).catch((error: unknown) => {
        throw failure(String(error), error);
      });
    }
    console.log(`seed ${seed}: ${record.counts}`);
    if (record.wrongAnswers.length > 0) throw failure([...new Set(record.wrongAnswers)].join('\n'));
  },
);
