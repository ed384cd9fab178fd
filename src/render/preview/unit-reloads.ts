import { commandText } from '../../lib/subprocess/index.js';
import { type Problem, Recipes, type Resource } from '../confdir/index.js';

const UNIT_RELOAD =
  /^(?:\S*\/)?systemctl +(?:reload|(?:try-)?reload-or-restart) +(\w[\w@.:-]*?)(?:\.service)?$/;

/** Suggests `service` in place of a `reload_cmd` that only reloads a systemd unit. */
export function checkUnitReload({ reloadCmd, service, position }: Resource): readonly Problem[] {
  if (reloadCmd === undefined || service !== undefined) return [];
  const [, unit] = UNIT_RELOAD.exec(commandText(reloadCmd).trim()) ?? [];
  if (unit === undefined) return [];
  const name = new Recipes().names.includes(unit) ? unit : `${unit}.service`;
  const message = `systemctl can succeed without reloading a unit that is starting, which then keeps the old file: replace reload_cmd with service = "${name}"`;
  return [{ severity: 'warning', ...position, message }];
}
