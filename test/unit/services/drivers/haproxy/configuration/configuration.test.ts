import { expect, test } from 'vitest';
import { parseCommandLine } from '../../../../../../src/services/drivers/haproxy/configuration/command-line.ts';
import { ConfigurationReader } from '../../../../../../src/services/drivers/haproxy/configuration/configuration.ts';
import { SimulatedHost } from '../../../simulated-host.ts';

test('a change that was predicted is not parsed again, and another one in its place is', async () => {
  const os = new SimulatedHost();
  const textOf = (port: number) => `backend web\nserver a 10.0.0.1:${port}\n`;
  os.texts.set('/haproxy.cfg', textOf(80));
  const options = parseCommandLine('haproxy -f /haproxy.cfg');
  const reader = new ConfigurationReader(os);
  const read = async (port: number) => {
    const file = { dest: '/haproxy.cfg', before: Buffer.from(textOf(80)), after: Buffer.from(textOf(port)) };
    const invocation = { ...options, isRunning: true, root: '', directory: '/' };
    const { before, after } = await os.finish(reader.read(invocation, [file]));
    return { before: before[0]?.document, after: after[0]?.document };
  };

  const predicted = await read(81);
  const applied = await read(81);
  expect(applied.before).toBe(predicted.before);
  expect(applied.after).toBe(predicted.after);

  const other = await read(82);
  expect(other.before).toBe(predicted.before);
  expect(other.after?.sections.map(({ text }) => text)).toEqual([textOf(82)]);
});
