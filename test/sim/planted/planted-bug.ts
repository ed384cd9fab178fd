import type { PortsWrapper } from '../machine.ts';
import type { DepsWrapper } from '../renderer/host.ts';
import type { Result } from '../result.ts';
import { runSeed } from '../run.ts';

/** A bug that confetd must not have, to show that the simulator finds it. */
export interface PlantedBug {
  readonly name: string;
  /** The profile of faults under which the bug matters. */
  readonly profile: string;
  /** The first seed to try (default 1), to skip those that are known not to find the bug. */
  readonly from?: number;
  /** Maximum number of seeds that may be needed to find it. */
  readonly seeds: number;
  /** Modifies classes of src/; the returned function undoes this. */
  readonly plant?: () => () => void;
  /** Modifies the ports of members. */
  readonly wrapPorts?: PortsWrapper;
  /** Modifies the dependencies of the renderer, in the profile `renderer`. */
  readonly wrapDeps?: DepsWrapper;
}

/** Runs seeds with a planted bug until one has a violation; undefined if none has. */
export async function findPlantedBug({
  profile,
  from = 1,
  seeds,
  plant,
  wrapPorts,
  wrapDeps,
}: PlantedBug): Promise<Result | undefined> {
  const undo = plant?.();
  try {
    for (let seed = from; seed < from + seeds; seed++) {
      const result = await runSeed(seed, { profile, wrapPorts, wrapDeps });
      if (result.violation !== undefined) return result;
    }
    return undefined;
  } finally {
    undo?.();
  }
}
