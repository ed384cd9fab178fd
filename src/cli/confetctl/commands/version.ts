import { API_VERSION, versionText } from '../../version.ts';
import { command } from '../invocation/command.ts';

export const version = command({
  async run(invocation) {
    await invocation.print(versionText(invocation.deps.program, API_VERSION));
  },
});
