import { describe, expect, test } from 'vitest';
import { Example } from '../../e2e/examples/example.ts';
import {
  answerOf,
  expectPrinted,
  prepare,
  storedServers,
  underTraffic,
  untilInUse,
} from '../../e2e/examples/nginx-example.ts';
import { eventually, writeFiles } from '../../support/daemon.ts';
import { IMAGE, startDockerHost } from './docker-host.ts';

// Needs root and the packages of .ci/parts/examples.
describe('the Docker example', { timeout: 300_000 }, () => {
  test('works as its README says, on two hosts', async () => {
    const example = await Example.copy('docker', [8080]);
    const [one, two] = [await startDockerHost(example), await startDockerHost(example)];
    const readme = example.read('README.md').replace(/(?<!\/\/)127\.0\.0\.1/g, one.address);
    writeFiles(example.directory, { 'README.md': readme.replaceAll('127.0.0.2', two.address) });
    await prepare(example);
    Object.assign(example.env, one.env);
    await one.sh(example.block('start'));
    const listSync = example.start('follow');
    await example.shows('list');

    Object.assign(example.env, two.env);
    await underTraffic(example, async () => {
      await example.type('comes');
      await example.type('in use');
      expect(example.read('web.conf')).toContain(`${two.address}:8002`);
      await example.shows('both');

      // Another service, with the longest possible name, comes and goes.
      const name = 'x'.repeat(63);
      await one.sh(`docker run -d --name other -l service.name=${name} -p 8003:80 ${IMAGE} httpd -f`);
      await untilInUse(example, `/hosts/host1/services/${name}/${one.address}:8003`);
      expect(await answerOf(example, name)).toContain('404');
      await one.sh('docker kill other');
      await eventually(async () => expect(await answerOf(example, name)).toContain('503'));
      await example.type('in use');

      // Docker hangs for longer than the keys' TTL.
      one.daemon.signal('SIGSTOP');
      await listSync.printed('./docker-servers: exit');
      const watch = await example.run('timeout 13 confetctl watch --prefix /hosts/');
      expect(watch).toMatchObject({ code: 124, stdout: '' });
      expect(await storedServers(example, '/hosts/')).toHaveLength(2);
      await example.shows('both');
      one.daemon.signal('SIGCONT');

      await one.sh(example.block('goes'));
      await expectPrinted(listSync, example.block('gone'));
      await eventually(() => expect(example.read('web.conf')).not.toContain(`${one.address}:`));
      await example.type('dies');
      await example.shows('expired');
      await example.shows('kept');
    });
    await example.type('stop');
  });

  test('lists only containers that have the label, can be reached and are healthy', async () => {
    const example = await Example.copy('docker');
    const { address, env, sh } = await startDockerHost(example);
    const { script, list } = await example.startScript(['./docker-servers', 'h', address], env);
    expect(list()).toEqual({});
    for (const options of [
      '--name plain -l service.name=web -p 8001:80 -p 7001:79',
      '--name unlabeled -p 8002:80',
      '--name unpublished -l service.name=web',
      '--name local -l service.name=web -p 127.0.0.1:8003:80',
      '--name misnamed -l service.name=../web -p 8005:80',
      '--name checked -l service.name=API -l service.port=81 -p 8004:81 --health-cmd "test -e /well" --health-interval 1s --health-retries 1',
    ])
      await sh(`docker run --detach ${options} ${IMAGE} sleep 600`);
    for (const name of ['unpublished', 'local', 'misnamed']) await script.printed(`skipped /${name}`);
    // Without an event, the next list would take 10 s.
    const expectList = (servers: object) => expect.poll(list, { timeout: 7_000 }).toEqual(servers);
    const plain = { [`/hosts/h/services/web/${address}:8001`]: `${address}:8001` };
    await expectList(plain);
    await sh('docker exec checked touch /well');
    await expectList({ ...plain, [`/hosts/h/services/api/${address}:8004`]: `${address}:8004` });
    await sh('docker exec checked rm /well');
    await expectList(plain);
    await sh('docker kill plain');
    await expectList({});
  });
});
