import { completionInstructions, completionScript, SHELLS } from '../../cli/index.ts';
import { simpleCommand } from './simple-command.ts';

export const completionSubcommand = simpleCommand({
  name: 'completion',
  usage: `Usage: confetd completion ${SHELLS.join('|')}\n\n${completionInstructions('confetd')}\n`,
  flags: {},
  suggestions: SHELLS,
  run: async (_flags, args) => completionScript('confetd', args),
});
