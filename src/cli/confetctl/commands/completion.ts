import { completionInstructions, completionScript, SHELLS } from '../../completion.js';
import { command } from '../invocation/command.js';

export const completion = command({
  synopsis: SHELLS.join('|'),
  description: completionInstructions('confetctl'),
  suggestions: SHELLS,
  run: async ({ args, deps }) => await deps.stdout(completionScript(deps.program, args)),
});
