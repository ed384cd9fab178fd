// Colors for a terminal. They are added last, to text whose own control characters have been replaced.

import pc from 'picocolors';
import { type Colors, printable, usesColor } from '../../lib/text/index.ts';
import { stateText } from '../../proto/index.ts';
import type { Indicators, Terminal } from './layout.ts';
import type { Output } from './printer.ts';

/** Adds colors to printable text. */
export type Paint = (text: string, colors: Colors) => string;

type State = keyof Indicators;

const STATE_COLORS = {
  up_to_date: 'green',
  pending: 'cyan',
  paused: 'yellow',
  blocked: 'yellow',
  warning: 'yellow',
  failed: 'red',
  offline: 'red',
  stopped: 'dim',
} as const satisfies Record<State, keyof Colors>;

const STATES = Object.keys(STATE_COLORS) as readonly State[];

/** The colors for standard output. They leave text as it is if that isn't a terminal, or if NO_COLOR is set. */
export function colorsOf({ isTerminal, env }: Terminal): Colors {
  return pc.createColors(usesColor('auto', isTerminal, env));
}

/** Returns a buffer, because the control characters of a string would be replaced when it is printed. */
export function painted(text: string, paint: Paint | undefined, terminal: Terminal): Output {
  const colors = colorsOf(terminal);
  return paint && colors.isColorSupported ? Buffer.from(paint(printable(text), colors)) : text;
}

/** Colors the indicator at the start of each line that has one. */
export function paintIndicators(indicators: Indicators): Paint {
  return (text, colors) =>
    text.replace(/^.+/gm, (line) => {
      const state = STATES.find((one) => line.startsWith(`${indicators[one]} `));
      if (state === undefined) return line;
      const label = indicators[state].trimEnd();
      return colors[STATE_COLORS[state]](label) + line.slice(label.length);
    });
}

/** Colors the cells of a table that contain a state. */
export const paintStateCells: Paint = (text, colors) =>
  text.replace(/(?<=\| )[a-z ]+?(?= +\|)/g, (cell) => {
    const state = STATES.find((one) => stateText(one) === cell);
    return state === undefined ? cell : colors[STATE_COLORS[state]](cell);
  });
