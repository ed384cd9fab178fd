import { completionInstructions, completionScript, SHELLS } from '../../completion.ts';
import { command } from '../invocation/command.ts';

export const completion = command({
  synopsis: SHELLS.join('|'),
  description: completionInstructions('confetctl'),
  suggestions: SHELLS,
  run: async ({ args, deps }) => await deps.stdout(completionScript(deps.program, args)),
});
