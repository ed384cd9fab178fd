import { expect, test } from 'vitest';
import { terminalLog, textLog } from '../../../../src/lib/log/text-log.ts';

function line(fields: object, message: string, isDaemon = true): string {
  let text = '';
  const log = textLog(
    'info',
    (part) => {
      text += part;
    },
    { isDaemon },
  );
  log.error(fields, message);
  return text.replace(/^.* ERROR /, '');
}

test("a line appends the fields that its message doesn't mention", () => {
  expect(line({ dest: '/etc/a', resource: 'a', revision: 3, retryInMs: undefined }, 'check failed')).toBe(
    'check failed dest=/etc/a revision=3\n',
  );
  expect(line({ command: 'nginx -s reload', dests: ['/a', '/b'], ms: 3 }, 'reloaded')).toBe(
    'reloaded command="nginx -s reload" dests=/a,/b ms=3\n',
  );
});

test('a line omits fields that its message mentions, unless they are single words or numbers', () => {
  expect(line({ dest: '/etc/a', error: 'no space' }, "can't write /etc/a")).toBe(
    "can't write /etc/a: no space\n",
  );
  expect(line({ peer: 'a', revision: 1 }, 'lost connection to a member at 127.0.0.1')).toBe(
    'lost connection to a member at 127.0.0.1 peer=a revision=1\n',
  );
});

test('a daemon writes each entry as one line, which searches find as a whole', () => {
  const [fields, message] = [{ dest: '/etc/a', revision: 3 }, 'check failed: exit 1: why\nand where\n'];
  expect(line(fields, message)).toBe('check failed: exit 1: why\\nand where dest=/etc/a revision=3\n');
  expect(line({ err: new Error('odd') }, 'unexpected')).toMatch(
    /^unexpected err="Error: odd\\n {4}at .*"\n$/,
  );
  // A one-shot run is read on the terminal, and has one revision.
  expect(line(fields, message, false)).toBe('check failed: exit 1: why dest=/etc/a\nand where\n');
});

test('a terminal gets the time of day, indented lines, and no control character of a message or field', () => {
  const lines: string[] = [];
  const colors = { dim: String, red: String, yellow: (text: string) => `<${text}>` };
  const log = terminalLog('warn', (text) => lines.push(text), colors);
  log.info({}, 'hidden');
  log.warn({ key: '/a\u001b', error: 'why\nand\u009b where\n' }, 'failed');
  expect(lines.join('')).toMatch(
    /^\d\d:\d\d:\d\d <WARNING> failed: why key=\/a\ufffd\n {2}and\ufffd where\n$/,
  );
});
