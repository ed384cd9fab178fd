import { commonTrials, pages, unitFile, VERSION } from '../plain-unit.ts';
import type { Trials } from '../types.ts';

// Like nftables.service, it loads its file into something that outlives the process.
const LOAD = "/bin/sh -c 'jq . /etc/app.json >/run/app.new && mv /run/app.new /run/app.json'";

export default (): Trials => ({
  recipe: 'systemd',
  variant: 'Type=oneshot',
  unit: 'app.service',
  version: VERSION,
  settings: { unit: 'app.service' },
  setup: unitFile('app.service', `Type=oneshot\nRemainAfterExit=yes\nExecStart=${LOAD}\nExecReload=${LOAD}`),
  files: { main: { dest: '/etc/app.json', content: pages({ '/a': 'one' }) } },
  ask: `jq -r '."/a", ."/b" // 404' /run/app.json`,
  serves: 'one 404',
  trials: commonTrials('applied'),
});
