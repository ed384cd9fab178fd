import { completionInstructions, completionScript, SHELLS } from '../../cli/index.js';
import { simpleCommand } from './simple-command.js';

export const completionSubcommand = simpleCommand({
  name: 'completion',
  usage: `Usage: confetd completion ${SHELLS.join('|')}\n\n${completionInstructions('confetd')}\n`,
  flags: {},
  suggestions: SHELLS,
  run: async (_flags, args) => completionScript('confetd', args),
});
