import { describe, expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/index.ts';
import { spawnSpecOf } from '../../../../src/lib/subprocess/context.ts';
import { commandRunner } from '../../../../src/lib/subprocess/run.ts';
import type { CommandContext } from '../../../../src/lib/subprocess/types.ts';

const CONTEXT: CommandContext = {
  credentials: undefined,
  variables: {},
  inheritsVariables: false,
  directory: undefined,
  args: [],
};
const credentials = { uid: 1234, gid: 1235, groups: [1235, 1236], capabilities: [] };

async function outputOf(script: string, more: Partial<CommandContext>): Promise<string> {
  return (
    await commandRunner(new NodeClock())(script, { timeoutMs: 30_000, context: { ...CONTEXT, ...more } })
  ).output;
}

describe('a command with a context', () => {
  test('gets its variables, directory and arguments as they are', async () => {
    const context = { variables: { A: "it's $HOME\n`x`" }, directory: '/usr', args: ['-g', 'a b;'] };
    expect(await outputOf('printf "[%s]" "$A" "$PWD" "$@" "$CONFETD_SETUP"', context)).toBe(
      "[it's $HOME\n`x`][/usr][-g][a b;][]",
    );
  });

  test('gets the variables of this process only if it inherits them', async () => {
    vi.stubEnv('VAULT_TOKEN', 'token');
    expect(await outputOf('echo "$VAULT_TOKEN"', {})).toBe('\n');
    expect(await outputOf('echo "$VAULT_TOKEN"', { inheritsVariables: true })).toBe('token\n');
    vi.unstubAllEnvs();
  });

  test('keeps the search path, and runs in / if its directory is missing', async () => {
    expect(await outputOf('env pwd', { variables: { PATH: '/nowhere' }, directory: '/nowhere' })).toBe('/\n');
  });

  test('sets the variables only after it has dropped the privileges', () => {
    const { argv, env } = spawnSpecOf('true', undefined, {
      ...CONTEXT,
      credentials,
      variables: { LD_PRELOAD: '/x.so' },
    });
    expect(Object.keys(env)).toEqual(['PATH', 'CONFETD_SETUP']);
    expect(argv[0]).toBe('setpriv');
    expect(argv.join(' ')).not.toContain('/x.so');
  });

  test.skipIf(process.getuid?.() !== 0)(
    'has the groups of its account, and can open its output by name',
    async () => {
      expect(await outputOf('id -u; id -G >/dev/stderr', { credentials })).toBe('1234\n1235 1236\n');
    },
  );

  test.skipIf(process.getuid?.() !== 0)('can open its input by name as another account', async () => {
    const options = { timeoutMs: 30_000, input: 'text', context: { ...CONTEXT, credentials } };
    expect((await commandRunner(new NodeClock())('cat /dev/stdin', options)).output).toBe('text');
  });
});
