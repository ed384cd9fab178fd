import type { Target } from '../targets.ts';

/** What a command that waits was asked to prove. */
export interface WaitQuestion {
  /** The target whose keys the command writes. Without one, the command judges all targets. */
  readonly target?: Target;
  /** The key that the command writes, without the target's prefix. */
  readonly key?: string;
  /** Whether a key gets another value, so that the answer comes from a new attempt. */
  readonly isChange: boolean;
  readonly isStrict: boolean;
  readonly isDrain: boolean;
  /** Whether the command has `--check=false`. */
  readonly isForced?: boolean;
  readonly removesLastServer?: boolean;
  /** Whether nothing kept the target's earlier keys from being applied. */
  readonly wasSound?: boolean;
}

export const covers = (question: WaitQuestion, target: Target): boolean =>
  (question.target ?? target) === target;
