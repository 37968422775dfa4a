/** Signs releases of tiny packages with real gpg, and reads the repository with real apt in a directory of its own. */
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { findProgram } from '../../src/cli/host/detect-runtime.ts';
import { writeChecksums } from './checksums.ts';
import { signRelease } from './sign-release.ts';
import { SigningKey } from './signing-key.ts';

const interruption = vi.hoisted(() => ({ before: '' }));
vi.mock('../../src/lib/fs/durable-file.ts', async (original) => {
  const real = await original<typeof import('../../src/lib/fs/durable-file.ts')>();
  const replaceFileSync: typeof real.replaceFileSync = (path, ...rest) => {
    if (path === interruption.before) throw new Error('interrupted');
    return real.replaceFileSync(path, ...rest);
  };
  return { ...real, replaceFileSync };
});

const hasTools = ['gpg', 'gpg-agent', 'gpgv', 'apt-get', 'apt-ftparchive'].every(findProgram);
const run = (program: string, ...args: string[]) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });

describe.runIf(hasTools)('a signed release', () => {
  let work: string;
  let repository: string;
  let key: SigningKey;

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'trimast-sign-'));
    vi.stubEnv('GNUPGHOME', mkdtempSync(join(work, 'gpg-')));
    for (const name of ['release', 'other'])
      run('gpg', '--batch', '--passphrase', '', '--quick-generate-key', `${name}@example.com`, 'ed25519', 'sign');
    key = await SigningKey.find('release@example.com');
  });
  beforeEach(() => {
    repository = join(mkdtempSync(join(work, 'site-')), 'apt');
  });
  afterAll(() => {
    run('gpgconf', '--kill', 'all');
    vi.unstubAllEnvs();
    rmSync(work, { recursive: true });
  });

  const debOf = (directory: string, version: string) => join(directory, `trimast_${version}_all.deb`);

  function build(version: string, description = 'test'): string {
    const [root, out] = [mkdtempSync(join(work, 'root-')), mkdtempSync(join(work, 'release-'))];
    mkdirSync(join(root, 'DEBIAN'), { mode: 0o755 });
    const control = `Package: trimast\nVersion: ${version}\nArchitecture: all\nMaintainer: test\nDescription: ${description}\n`;
    writeFileSync(join(root, 'DEBIAN/control'), control);
    run('dpkg-deb', '-Znone', '--build', root, debOf(out, version));
    writeChecksums(out);
    return out;
  }

  /** Downloads a version with an apt that knows only the repository. Returns its errors. */
  function download(version: string): string {
    const root = mkdtempSync(join(work, 'apt-'));
    for (const directory of ['etc/apt', 'var/lib/apt/lists/partial', 'var/cache/apt'])
      mkdirSync(join(root, directory), { recursive: true });
    writeFileSync(
      join(root, 'etc/apt/sources.list'),
      `deb [signed-by=${repository}/trimast.asc] copy:${repository} ./`,
    );
    writeFileSync(join(root, 'apt.conf'), `Dir "${root}"; APT::Sandbox::User "root";`);
    const script = `apt-get -qq update && apt-get -qq download trimast=${version}`;
    const env = { PATH: process.env.PATH, APT_CONFIG: join(root, 'apt.conf') };
    const { stderr } = spawnSync('sh', ['-c', script], { cwd: root, env, encoding: 'utf8' });
    return existsSync(debOf(root, version)) ? '' : `failed: ${stderr}`;
  }

  test('has checksums that gpg verifies, and is not signed once a file has changed', async () => {
    const release = build('1.0');
    await signRelease(release, key);
    const verified = run('gpg', '--status-fd=1', '--verify', `${release}/SHA256SUMS.asc`, `${release}/SHA256SUMS`);
    expect(verified).toContain(`VALIDSIG ${key.fingerprint}`);
    appendFileSync(debOf(release, '1.0'), 'x');
    await expect(signRelease(release, key)).rejects.toThrow('does not match SHA256SUMS');
  });

  test('needs exactly one key', async () => {
    await expect(SigningKey.find('nobody')).rejects.toThrow('gpg has no secret key "nobody"');
    await expect(SigningKey.find('example.com')).rejects.toThrow('matches 2 keys');
  });

  test('keeps earlier releases in the repository, and does not sign one that was changed there', async () => {
    await signRelease(build('1.0'), key, repository);
    await signRelease(build('1.1'), key, repository);
    writeFileSync(debOf(repository, '1.1'), readFileSync(debOf(build('1.1', 'TEST'), '1.1')));
    await signRelease(build('1.2'), key, repository);
    expect([download('1.0'), download('1.2')]).toEqual(['', '']);
    expect(download('1.1')).toContain('Hash Sum mismatch');
  });

  test('can be added twice, but replaces no published package and adds no pre-release', async () => {
    const release = build('1.0');
    await signRelease(release, key, repository);
    const index = readFileSync(join(repository, 'Packages'), 'utf8');
    await signRelease(release, key, repository);
    await expect(signRelease(build('1.0', 'other'), key, repository)).rejects.toThrow('a different trimast 1.0 all');
    await expect(signRelease(build('1.1-rc.1'), key, repository)).rejects.toThrow('is a pre-release');
    expect(readFileSync(join(repository, 'Packages'), 'utf8')).toBe(index);
    expect(readFileSync(debOf(repository, '1.0'))).toEqual(readFileSync(debOf(release, '1.0')));
  });

  test('is published by running the command again after interruptions', async () => {
    for (const version of ['1.0', '1.1']) {
      const release = build(version);
      for (const name of ['Packages', 'InRelease', 'Packages']) {
        interruption.before = join(repository, name);
        await expect(signRelease(release, key, repository)).rejects.toThrow(/^interrupted$/);
      }
      interruption.before = '';
      await signRelease(release, key, repository);
    }
    expect([download('1.0'), download('1.1')]).toEqual(['', '']);
  }, 60_000);

  test("is not added to another key's repository, or to one whose index was changed", async () => {
    await signRelease(build('1.0'), key, repository);
    const [next, other] = [build('1.1'), await SigningKey.find('other@example.com')];
    await expect(signRelease(next, other, repository)).rejects.toThrow('has no good signature');
    appendFileSync(join(repository, 'Packages'), 'Package: extra\n');
    await expect(signRelease(next, key, repository)).rejects.toThrow('is not the index that InRelease signs');
  });
});
