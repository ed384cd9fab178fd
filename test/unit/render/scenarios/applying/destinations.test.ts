import { describe, expect, test } from 'vitest';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

describe('destinations', () => {
  test.each([
    ['ENOSPC', 'write'],
    ['EDQUOT', 'create'],
    ['EIO', 'sync'],
  ])('leaves the destination alone on %s, shows it, and tries again', async (code, step) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'old');
    let broken = true;
    rig.files.fail = (at, path) =>
      broken && at === step && path.startsWith('/out') ? systemError(code, path) : undefined;
    await rig.start(resource('x', { reloadCmd: 'reload' }));
    expect(rig.out('x')).toBe('old');
    expect(rig.status('x').lastError).toContain(code);
    expect(rig.status('x').lastError.startsWith('the disk is full: ')).toBe(code !== 'EIO');
    expect(rig.status('x').pending).toContain('retry in 1s');
    expect(rig.commands).toEqual([]);
    broken = false;
    await rig.advance(1000);
    expect(rig.out('x')).toBe('1');
    expect(rig.commands).toEqual(['reload']);
  });

  test.each([
    ['EACCES', 'run confetd as a user who may write to dest or its directory, or change dest'],
    [
      'EROFS',
      "mount a writable volume at dest or its directory, add it to ReadWritePaths= if confetd's unit protects it, or change dest",
    ],
  ])('says what to do about %s', async (code, advice) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.fail = (step, path) =>
      step === 'create' && path.startsWith('/out') ? systemError(code, path) : undefined;
    await rig.start(resource('x'));
    expect(rig.status('x').lastError).toContain(advice);
  });

  test.each(['EACCES', 'EROFS'])(
    'overwrites a file whose directory fails with %s, and rolls it back',
    async (code) => {
      const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined }).template(
        'x',
        '$/a',
      );
      rig.files.put('/out/x', 'old');
      rig.files.fail = (step, path) =>
        step === 'create' && path.startsWith('/out') ? systemError(code, path) : undefined;
      rig.onRun = () => (rig.out('x') === 'bad' ? 1 : 0);
      await rig.start(resource('x', { verifyCmd: 'verify', reloadCmd: 'reload' }));
      expect([rig.out('x'), rig.commands]).toEqual(['1', ['verify', 'reload']]);
      await rig.put({ '/a': 'bad' });
      expect([rig.out('x'), rig.status('x').state]).toEqual(['1', 'failed']);
    },
  );

  test('does not swap what it could not record', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'old');
    rig.files.fail = (_step, path) => (path.startsWith('/state') ? systemError('ENOSPC', path) : undefined);
    await rig.start(resource('x', { reloadCmd: 'reload' }));
    expect(rig.out('x')).toBe('old');
    expect(rig.commands).toEqual([]);
  });

  test('names the directory that a link points into if that is the one that is missing', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.links.set('/out/x', '/gone/x');
    await rig.start(resource('x'));
    expect(rig.status('x').lastError).toContain("the directory /gone of dest /out/x doesn't exist");
  });

  test('names a missing directory and what makes it, and takes it up when it is there', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(
      resource('x', { dest: '/gone/x' }),
      resource('y', { dest: '/made/y', createDestDirs: true }),
    );
    expect(rig.files.text('/made/y')).toBe('1');
    expect(rig.status('x').lastError).toBe(
      "the directory /gone of dest /gone/x doesn't exist: make it, or write create_dest_dirs = true",
    );
    rig.files.makeDirectoryNow('/gone');
    await rig.advance(1000);
    expect(rig.files.text('/gone/x')).toBe('1');
  });

  test.each(['EBUSY', 'EXDEV'])('writes through a bind mount (%s)', async (code) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'old', 0o600);
    rig.files.fail = (step, path) =>
      step === 'rename' && path === '/out/x' ? systemError(code, path) : undefined;
    await rig.start(resource('x'));
    expect(rig.out('x')).toBe('1');
    expect(rig.files.mode('/out/x')).toBe(0o600);
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
  });

  test('stages beside the file that a link leads to, and leaves the link', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.makeDirectoryNow('/real');
    rig.files.links.set('/out/x', '/real/x');
    await rig.start(resource('x'));
    expect(rig.files.text('/real/x')).toBe('1');
    expect(rig.files.paths('/out')).toEqual([]);
  });

  test('keeps the mode of a file unless told another one, and takes a new mode for a change', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'old', 0o640);
    await rig.start(resource('x', { onDrift: 'report' }));
    expect(rig.files.mode('/out/x')).toBe(0o640);
    await rig.configure(resource('x', { onDrift: 'report', mode: 0o600 }));
    await rig.renderer.idle();
    expect(rig.files.mode('/out/x')).toBe(0o600);
    expect(rig.log).toContain('/out/x has mode 0640 should be 0600');
  });

  test('leaves what another running process has staged: a one-shot beside a daemon is to get its file in place', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.running.add(0x2a).add(rig.files.process);
    rig.files.put('/out/.x.0000002a89abcdef', 'half');
    rig.files.put('/out/.x.0000002b89abcdef', 'of a process that is gone');
    rig.files.put('/out/.x.0000000189abcdef', 'of a former process with our number');
    await rig.start(resource('x'));
    expect(rig.files.paths('/out')).toEqual(['/out/.x.0000002a89abcdef', '/out/x']);
  });

  test('removes stale stages at start, and nothing that looks only alike', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/.x.0123456789abcdef', 'half');
    rig.files.put('/out/.x.bak', 'mine');
    rig.files.put('/out/.xy.0123456789abcdef', 'mine');
    await rig.start(resource('x'));
    expect(rig.files.paths('/out')).toEqual(['/out/.x.bak', '/out/.xy.0123456789abcdef', '/out/x']);
  });

  test('stage_dir keeps every other name out of a directory that a service reads whole', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.makeDirectoryNow('/stage');
    rig.files.put('/out/x', 'old');
    const seen = new Set<string>();
    rig.files.fail = () => {
      for (const path of rig.files.paths('/out')) seen.add(path);
      return undefined;
    };
    const checked: string[] = [];
    rig.onRun = (command) => {
      checked.push(command);
      return rig.out('x') === 'bad' ? 1 : 0;
    };
    await rig.start(resource('x', { stageDir: '/stage', checkCmd: 'check {{.src}}', verifyCmd: 'verify' }));
    await rig.put({ '/a': 'bad' });
    expect(rig.out('x')).toBe('1');
    expect(checked[0]).toMatch(/^check \/stage\/\.x-[0-9a-f]{8}\.[0-9a-f]{16}$/);
    expect([...seen]).toEqual(['/out/x']);
    expect(rig.files.paths('/stage')).toEqual([]);
  });

  test('refuses a stage_dir from which nothing can be renamed, before anything changes', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    rig.files.makeDirectoryNow('/run/stage');
    rig.files.mounts.add('/run/stage');
    await rig.start(
      resource('x', { stageDir: '/run/stage', reloadCmd: 'reload' }),
      resource('y', { stageDir: '/gone' }),
    );
    expect(rig.status('x').lastError).toBe(
      '/c/conf.d/x.toml:1: stage_dir /run/stage is on another file system or mount than /out/x: choose a directory on the same one',
    );
    expect(rig.status('y').lastError).toBe(
      "/c/conf.d/y.toml:1: stage_dir /gone doesn't exist: create it, or write create_dest_dirs = true",
    );
    expect([rig.commands, rig.files.paths('/out')]).toEqual([[], []]);
  });

  test('removes what a crash has left in a stage_dir, of this destination only', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.makeDirectoryNow('/stage');
    await rig.start(resource('x', { stageDir: '/stage', checkCmd: 'check {{.src}}' }));
    const [, own = ''] = /(\.x-[0-9a-f]{8}\.)/.exec(rig.commands[0] ?? '') ?? [];
    rig.files.put(`/stage/${own}0123456789abcdef`, 'half');
    rig.files.put('/stage/.x-00000000.0123456789abcdef', 'of /other/x');
    const again = new Rig({ source: rig.source, files: rig.files });
    await again.start(resource('x', { stageDir: '/stage' }));
    expect(rig.files.paths('/stage')).toEqual(['/stage/.x-00000000.0123456789abcdef']);
  });

  test('in_place overwrites the file that is there, also to roll it back, and makes one that is missing', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    rig.files.put('/out/x', 'old');
    const inode = rig.files.inode('/out/x');
    rig.onRun = () => (rig.out('x') === 'bad' ? 1 : 0);
    await rig.start(resource('x', { inPlace: true, verifyCmd: 'verify' }), resource('y', { inPlace: true }));
    expect([rig.out('x'), rig.out('y')]).toEqual(['1', '1']);
    await rig.put({ '/a': 'bad' });
    expect([rig.out('x'), rig.out('y')]).toEqual(['1', 'bad']);
    expect(rig.files.inode('/out/x')).toBe(inode);
    expect(rig.files.paths('/out')).toEqual(['/out/x', '/out/y']);
  });

  test("keeps a file's ACL, also one that was set later", async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    rig.files.put('/out/x', 'old');
    rig.files.setAcl('/out/x', 'user:nginx:r');
    await rig.start(resource('x'), resource('y'));
    for (const text of ['2', '3', '4']) await rig.put({ '/a': text });
    expect([rig.out('x'), rig.files.acl('/out/x')]).toEqual(['4', 'user:nginx:r']);
    expect(rig.files.acl('/out/y')).toBeUndefined();
    rig.files.put('/out/y', 'by hand');
    rig.files.setAcl('/out/y', 'user:bird:r');
    await rig.put({ '/a': '5' });
    expect([rig.out('y'), rig.files.acl('/out/y')]).toEqual(['5', 'user:bird:r']);
  });
});
