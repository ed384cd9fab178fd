import {
  DowngradeRequest_DowngradeAction as Action,
  MaintenanceService,
} from '../../../proto/generated/etcd_rpc.js';
import { badArguments, command, type Invocation } from '../command.js';
import { printMessage } from '../request.js';

export const downgradeValidate = command({
  synopsis: '<version>',
  run: (invocation) => downgrade(invocation, Action.Validate, targetVersionArgument(invocation)),
});

export const downgradeEnable = command({
  synopsis: '<version>',
  run: (invocation) => downgrade(invocation, Action.Enable, targetVersionArgument(invocation)),
});

export const downgradeCancel = command({
  run: (invocation) => downgrade(invocation, Action.Cancel, ''),
});

async function downgrade(invocation: Invocation, action: Action, version: string): Promise<void> {
  const request = { action, version };
  const method = MaintenanceService.downgrade;
  const response = await invocation.call(method, request, action === Action.Validate ? 'read' : 'write');
  await printMessage(invocation, response, {
    text: `Downgrade ${Action[action].toLowerCase()} success, cluster version ${response.version}\n`,
    json: { version: response.version },
  });
}

function targetVersionArgument({ args: [version, ...more] }: Invocation): string {
  if (version === undefined) throw badArguments('TARGET_VERSION not provided');
  if (more.length > 0) throw badArguments('too many arguments');
  if (version === '') throw badArguments('target version not provided');
  return version;
}
