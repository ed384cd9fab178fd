// An episode begins up to three troubles, makes changes, ends the troubles, and expects the host to recover.
import { followRollbacks, recover } from './advice.ts';
import type { Dice } from './dice.ts';
import type { Operator } from './operator.ts';
import { serversIn, type Target } from './targets.ts';
import { type Repair, TROUBLES, type Trouble } from './troubles.ts';

const MAX_TROUBLES = 3;
const MAX_STEPS = 3;
const RESTART_CHANCE = 0.12;

interface Ongoing {
  readonly trouble: Trouble;
  readonly victim: Target;
  readonly repair: Repair;
}

export async function runEpisode(
  operator: Operator,
  dice: Dice,
  troubles: readonly Trouble[],
): Promise<void> {
  const ongoing: Ongoing[] = [];
  const confetd = operator.host.daemon.process;
  const nowAndThen = async (): Promise<void> => {
    if (dice.chance(RESTART_CHANCE)) await operator.restartConfetd();
    if (dice.chance(0.3)) await operator.status();
  };

  for (const trouble of troubles) {
    const victim = dice.pick(trouble.victims(operator.host));
    await operator.awaitLull();
    operator.log(`BEGIN ${trouble.name} (${victim.name})`);
    ongoing.push({ trouble, victim, repair: await trouble.begin(operator, victim) });
    for (let steps = 1 + dice.below(MAX_STEPS); steps > 0; steps--) {
      const victims = ongoing.map((one) => one.victim);
      await step(operator, dice, dice.pick(dice.chance(0.6) ? victims : operator.host.targets));
      for (const one of ongoing) await one.trouble.recur?.(operator, one.victim);
      await nowAndThen();
    }
  }
  await operator.survey();
  if (dice.chance(0.5)) await followRollbacks(operator, operator.host.daemon.process !== confetd);

  const rank = ({ trouble }: Ongoing): number => (trouble.endsLast ? 1 : 0);
  for (const { trouble, victim, repair } of dice.shuffled(ongoing).sort((a, b) => rank(a) - rank(b))) {
    operator.log(`END ${trouble.name} (${victim.name})`);
    await repair();
    await nowAndThen();
  }
  await recover(operator);
  await operator.survey();
}

/** The troubles of one episode after another. Each trouble has its turn before any has a second one. */
export function* dealTroubles(dice: Dice): Generator<Trouble[], never> {
  for (;;) {
    const deck = dice.shuffled(TROUBLES);
    while (deck.length > 0) yield deck.splice(0, 1 + dice.below(MAX_TROUBLES));
  }
}

/** Does something to a target that would succeed on a healthy host. */
async function step(operator: Operator, dice: Dice, target: Target): Promise<unknown> {
  const keys = operator.host.keysOf(target);
  const count = serversIn(keys).length;
  if (target.servers !== undefined && count > 0 && dice.chance(0.5)) {
    const at = dice.below(target.servers.length);
    const key = `servers/s${at}`;
    if (!keys.has(key) || count === 1) return operator.set(target, key, target.servers[at]);
    return operator.set(target, key, undefined, { isDrain: dice.chance(0.5) });
  }
  if (dice.chance(0.2)) return operator.repeat(target);
  if (dice.chance(0.15) && keys.has('text')) return operator.set(target, 'text', undefined);
  return operator.change(target);
}
