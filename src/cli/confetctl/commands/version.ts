import { API_VERSION, versionText } from '../../version.js';
import { command } from '../invocation/command.js';

export const version = command({
  async run(invocation) {
    await invocation.print(versionText(invocation.deps.program, API_VERSION));
  },
});
