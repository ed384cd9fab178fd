import { expect, test } from 'vitest';
import { load, readFiles } from '../../../../src/render/confdir/load.ts';
import { resolveConfiguration } from '../../../../src/render/confdir/resolve.ts';
import type { Configuration } from '../../../../src/render/confdir/types.ts';
import { root, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

const MAIN = '/srv/web/nginx.conf';

const declare = (name: string, dest: string, service: string, more = '') =>
  write(`${name}.toml`, `[template]\nsrc = "a"\ndest = "${dest}"\nservice = ${service}\n${more}`);
const declareCertificate = (settings = '') =>
  declare('certificate', '/srv/web/a.pem', `{ name = "nginx", config = "${MAIN}"${settings} }`);
const declareMain = (settings = '', more = '') =>
  declare('main', MAIN, `{ name = "nginx"${settings} }`, more);

const reload = async ({ files: previous = [] }: Configuration) =>
  resolveConfiguration(await readFiles(root, {}, { files: previous }), { reserved: [], previous });
const pidFiles = ({ resources }: Configuration) => resources.map(({ service }) => service?.pidFile);

test('config alone identifies an instance', async () => {
  await declareCertificate();
  const [alone] = (await load(root)).resources;
  await declareMain();
  const [certificate, main] = (await load(root)).resources;
  expect(main?.service).toMatchObject({
    pidFile: '/srv/web/nginx.pid',
    logFile: '/srv/web/error.log',
    unit: undefined,
  });
  expect([alone?.service, certificate?.service]).toEqual([main?.service, main?.service]);
  expect(certificate?.verifyCmd).toBe(`nginx -t -c ${MAIN} "$@"`);
});

test('the settings of an instance are merged across files, and its commands follow', async () => {
  await declareCertificate(', options = "-q"');
  await declareMain(', pid_file = "/run/web.pid"', 'probe = { tcp = "127.0.0.1:80" }');
  await declare('system', '/etc/nginx/a.conf', '"nginx"');
  const { resources, problems } = await load(root);
  const [certificate, main, system] = resources;
  expect(problems).toEqual([]);
  expect(main).toMatchObject({
    checkCmd: 'nginx -q -t -c {{src|quoted}} "$@"',
    combinedVerifyCmd: `nginx -q -t -c ${MAIN} "$@"`,
    service: {
      pidFile: '/run/web.pid',
      startCmd: `nginx "$@" -q -c ${MAIN}`,
    },
    probe: { tcp: '127.0.0.1:80' },
  });
  expect(certificate?.service).toEqual(main?.service);
  expect(certificate?.probe).toBeUndefined();
  expect(system?.service).toMatchObject({ id: 'nginx', pidFile: '/run/nginx.pid' });
});

test.each([
  ['/srv/lb/banned.acl', '"haproxy"', '/srv/lb/haproxy.cfg'],
  ['/srv/lb/maps/a.map', '{ name = "haproxy", socket = "/a" }', '/srv/lb/haproxy.cfg'],
  ['/srv/lb/inner/maps/a.map', '"haproxy"', '/srv/lb/inner/lb.cfg'],
  ['/srv/lb/other/haproxy.cfg', '"haproxy"', '/srv/lb/other/haproxy.cfg'],
  ['/srv/lb/a.acl', '{ name = "haproxy", config = "/b.cfg" }', '/b.cfg'],
  ['/srv/lb/a.acl', '{ name = "haproxy", unit = "b.service" }', '/etc/haproxy/haproxy.cfg'],
  ['/srv/lb/a.conf', '"nginx"', '/etc/nginx/nginx.conf'],
  ['/srv/lb2/a.acl', '"haproxy"', '/etc/haproxy/haproxy.cfg'],
  ['/srv/lb/two/a.acl', '"haproxy"', '/etc/haproxy/haproxy.cfg'],
  ['/etc/haproxy/a.acl', '"haproxy"', '/etc/haproxy/haproxy.cfg'],
])('%s with service = %s belongs to %s', async (dest, service, config) => {
  await declare('a', dest, service);
  await declare('main', '/srv/lb/haproxy.cfg', '"haproxy"');
  const mains = ['/srv/lb/inner/lb.cfg', '/srv/lb/two/1.cfg', '/srv/lb/two/2.cfg', '/etc/lb.cfg'];
  for (const [index, main] of mains.entries())
    await declare(`main${index}`, main, `{ name = "haproxy", config = "${main}" }`);
  const { resources, problems } = await load(root);
  expect([problems, resources[0]?.service?.config]).toEqual([[], config]);
  const main = resources.find((resource) => resource.dest === config) ?? resources[0];
  expect(resources[0]?.service).toEqual(main?.service);
});

test('a file beside a main file must agree with its settings', async () => {
  await declare('site', '/srv/web/site.conf', '{ name = "nginx", log_file = "/a" }');
  await declareMain(', log_file = "/b"');
  expect((await load(root)).problems).toHaveLength(2);
});

test('an instance without a main file is identified by its unit', async () => {
  await declare('a', '/a', '{ name = "app.service", action = "restart" }');
  await declare('b', '/b', '"app.service"');
  await declare('c', '/c', '"other.service"');
  expect((await load(root)).resources.map(({ service }) => service?.reload)).toEqual(
    ['restart app.service', 'restart app.service', 'reload other.service'].map((words) => ({
      command: `systemctl ${words}`,
    })),
  );
});

test('two values for a setting are an error that names both places', async () => {
  const certificate = await declareCertificate(', pid_file = "/run/a.pid"');
  const main = await declareMain(', pid_file = "/run/b.pid"');
  const { resources, problems } = await load(root);
  const message = (other: string) =>
    `the service's pid_file differs from that in ${other}:1, which describes the same instance of nginx: set it in only one place`;
  expect(resources).toEqual([]);
  expect(problems).toMatchObject([
    { severity: 'error', file: certificate, line: 1, message: message(main) },
    { severity: 'error', file: main, line: 1, message: message(certificate) },
  ]);
});

test('a setting keeps its value until all files agree on another one', async () => {
  const certificate = await declareCertificate(', pid_file = "/run/a.pid"');
  await declareMain(', pid_file = "/run/a.pid"');
  const first = await load(root);
  await declareCertificate(', pid_file = "/run/b.pid"');
  const second = await reload(first);
  expect(second.problems).toMatchObject([{ file: certificate }]);
  expect(pidFiles(second)).toEqual(['/run/a.pid', '/run/a.pid']);
  await declareMain(', pid_file = "/run/b.pid"');
  const third = await reload(second);
  expect([third.problems, pidFiles(third)]).toEqual([[], ['/run/b.pid', '/run/b.pid']]);
});

test('a new value is rejected if a file that reverts to its previous version contradicts it', async () => {
  await declareCertificate(', pid_file = "/run/a.pid", options = "-q"');
  await declareMain(', pid_file = "/run/a.pid"');
  await declare('site', '/srv/web/site.conf', `{ name = "nginx", config = "${MAIN}", options = "-q" }`);
  const first = await load(root);
  await declareCertificate(', pid_file = "/run/b.pid", options = "-v"');
  await declareMain(', pid_file = "/run/b.pid"');
  const second = await reload(first);
  expect(second.problems).toHaveLength(2);
  expect(pidFiles(second)).toEqual(['/run/a.pid', '/run/a.pid', '/run/a.pid']);
});
