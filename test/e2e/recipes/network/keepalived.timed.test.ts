import { afterAll } from 'vitest';
import { run } from '../../../support/child.ts';
import { describeRecipe } from '../recipe-suite.ts';

/** keepalived gets its own network namespace, in which it can add addresses. */
const NETWORK = `confetd-test-${process.pid}`;
const ip = (...args: readonly string[]) => run('ip', args);
afterAll(() => ip('netns', 'delete', NETWORK));

describeRecipe({
  recipe: 'keepalived',
  program: 'keepalived',
  // keepalived listens on no port.
  except: ['port in use'],
  prepare: async ({ directory, file, program }) => {
    await ip('netns', 'add', NETWORK);
    await ip('-n', NETWORK, 'link', 'add', 'test0', 'type', 'veth', 'peer', 'name', 'test1');
    for (const name of ['test0', 'test1']) await ip('-n', NETWORK, 'link', 'set', name, 'up');
    await ip('-n', NETWORK, 'address', 'add', '10.0.1.1/24', 'dev', 'test0');
    const log = `${directory}/keepalived.log`;
    const pidFiles = `-p ${directory}/keepalived.pid -r ${directory}/vrrp.pid -c ${directory}/checkers.pid`;
    const options = `--dont-fork --log-console --no-syslog ${pidFiles} >>${log} 2>&1`;
    return {
      settings: { config: file, pid_file: `${directory}/keepalived.pid`, log_file: log, options },
      start: ['/bin/sh', '-c', `exec ${program} ${options} -f ${file}`],
      config: ({ serial, include }) => `
net_namespace ${NETWORK}
${include === undefined ? '' : `include ${include}`}
vrrp_instance test {
  interface test0
  virtual_router_id 1
  virtual_ipaddress { 10.0.0.${serial}/32 }
}
`,
      query: async () => {
        const { stdout } = await ip('-n', NETWORK, 'address', 'show', 'dev', 'test0');
        // An address from before keepalived was killed may still be assigned, so use the last one.
        return Number([...stdout.matchAll(/10\.0\.0\.(\d+)\/32/g)].at(-1)?.[1]);
      },
    };
  },
});
