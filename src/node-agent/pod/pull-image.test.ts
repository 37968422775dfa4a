import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import type { ImageAccess, VerificationSettings } from '../images/image-access.ts';
import { DEFAULT_VERIFICATION, ImageRecords } from '../images/image-records.ts';
import type { RegistryAnswer } from '../images/registry-answer.ts';
import { FakeRuntime } from '../testing/fake-runtime.ts';
import { ImagePuller, type SharedImages } from './pull-image.ts';

const image = 'r.example/private/app:1';
const id = `sha256:${image}`;
const found = { id };
const clock = new ManualClock(1_000);
let runtime: FakeRuntime;
let folder: string;

beforeEach(async () => {
  runtime = new FakeRuntime(() => clock.nowMs());
  runtime.owners.set(image, 'ann');
  folder = await mkdtemp(join(tmpdir(), 'image-records-'));
});
afterEach(() => rm(folder, { recursive: true }));

function secretOf(username: string, password = 'p', uid = username): Secret {
  const auths = { 'r.example': { username, password } };
  return {
    metadata: { namespace: 'default', name: username, uid },
    data: { '.dockerconfigjson': Buffer.from(JSON.stringify({ auths })).toString('base64') },
  };
}

/** Returns the puller and records of a freshly started agent. */
async function start(settings: VerificationSettings = DEFAULT_VERIFICATION, shared?: SharedImages) {
  const records = new ImageRecords({ file: join(folder, 'images.json'), settings, clock, logger: silentLogger });
  await records.load();
  const options = { runtime, records, shared, maxParallelPulls: 1, signal: new AbortController().signal };
  return { puller: new ImagePuller(options), records };
}

it('tries the pull secrets in turn, and lets only pods with the accepted Secret or its credentials use the image', async () => {
  const { puller } = await start();
  await puller.pull(image, [secretOf('bob'), secretOf('ann')]);
  expect(runtime.calls).toEqual([`pull ${image} as bob`, `pull ${image} as ann`]);
  const again = (await start()).puller;
  for (const one of [puller, again]) {
    expect(one.mayUse(image, found, [secretOf('ann')])).toBe(true);
    expect(one.mayUse(image, found, [secretOf('ann', 'p', 'another secret')])).toBe(true);
    expect(one.mayUse(image, found, [secretOf('ann', 'new password')])).toBe(true);
    expect(one.mayUse(image, found, [])).toBe(false);
    expect(one.mayUse(image, found, [secretOf('bob')])).toBe(false);
  }
  await expect(again.pull(image, [secretOf('bob')])).rejects.toThrow('401');
  expect(again.mayUse(image, found, [])).toBe(false);
});

it('lets a pod without pull secrets use preloaded and public images, but not a private one', async () => {
  const { puller, records } = await start();
  expect(puller.mayUse('app:1', { id: 'sha256:app:1' }, [])).toBe(true);
  await puller.pull('r.example/public:1', []);
  expect(puller.mayUse('r.example/public:1', { id: 'sha256:r.example/public:1' }, [])).toBe(true);
  await puller.pull(image, [secretOf('ann')]);
  clock.advance(1);
  records.keepOnly(new Set([id]), clock.nowMs());
  expect(puller.mayUse(image, found, [])).toBe(false);
});

it('lets every pod use a preloaded name, even if the same image was pulled under another name', async () => {
  const { puller } = await start();
  await puller.pull(image, [secretOf('ann')]);
  const loaded = { id, names: [image, 'example.test/loaded:1'] };
  expect(puller.mayUse('example.test/loaded:1', loaded, [])).toBe(true);
  expect(puller.mayUse(image, loaded, [])).toBe(false);
  expect(puller.mayUse(id, loaded, [])).toBe(false);
});

it('recognizes an image under another spelling of its name', async () => {
  const { puller } = await start();
  await puller.pull('nginx', []);
  for (const name of ['docker.io/nginx', 'index.docker.io/library/nginx:latest'])
    expect(puller.mayUse(name, { id: 'sha256:nginx' }, [])).toBe(true);
});

it('does not treat an image as preloaded if the agent restarted during its pull', async () => {
  const before = await start();
  await before.records.begin(image);
  const { puller } = await start();
  expect(puller.mayUse(image, found, [])).toBe(false);
  await expect(puller.pull(image, [])).rejects.toThrow('401');
  expect(puller.mayUse(image, found, [])).toBe(false);
  await puller.pull(image, [secretOf('ann')]);
  expect(puller.mayUse(image, found, [secretOf('ann')])).toBe(true);
});

it('verifies access according to the verification policy', async () => {
  const allowlist = ['docker.io/library/app', 'r.example/open/*'];
  const mayUse = async (name: string, policy: VerificationSettings['policy']) =>
    (await start({ policy, allowlist })).puller.mayUse(name, { id: `sha256:${name}` }, []);
  expect(await mayUse('app:1', 'AlwaysVerify')).toBe(false);
  expect(await mayUse('trimast.local/app', 'AlwaysVerify')).toBe(true);
  expect(await mayUse('app:1', 'NeverVerifyAllowlistedImages')).toBe(true);
  expect(await mayUse('r.example/open/app', 'NeverVerifyAllowlistedImages')).toBe(true);
  expect(await mayUse('r.example/app', 'NeverVerifyAllowlistedImages')).toBe(false);
  await (await start()).puller.pull(image, [secretOf('ann')]);
  expect(await mayUse(image, 'NeverVerify')).toBe(true);
});

it('limits parallel pulls, and merges identical pulls', async () => {
  const { puller } = await start();
  let open = () => {};
  const first = new Promise<void>((resolve) => {
    open = resolve;
  });
  const pullImage = runtime.pullImage.bind(runtime);
  runtime.pullImage = async (name, auth) => {
    await pullImage(name, auth);
    if (name === 'a:1') await first;
  };
  const pulls = [puller.pull('a:1', []), puller.pull('a:1', []), puller.pull('b:1', [])];
  await expect.poll(() => runtime.calls).toEqual(['pull a:1']);
  open();
  await Promise.all(pulls);
  expect(runtime.calls).toEqual(['pull a:1', 'pull b:1']);
});

describe('an image pull while the registry is unavailable', () => {
  const other = (access: ImageAccess) => ({ name: image, digest: `sha256:${'1'.repeat(64)}`, atMs: 5, access });
  const ofAnn = { secrets: [{ namespace: 'default', name: 'ann', uid: 'ann', hash: '' }] };

  async function startShared(answer: RegistryAnswer | undefined, known = image) {
    const during: string[] = [];
    const shared: SharedImages = {
      beforePull: async () => undefined,
      find: async (name) => (name === known ? answer : undefined),
      during: async ({ digest }, pull) => {
        during.push(digest);
        runtime.isAway = false;
        runtime.owners.delete(image);
        return pull();
      },
    };
    runtime.isAway = true;
    return { ...(await start(DEFAULT_VERIFICATION, shared)), during };
  }

  it('uses the last known digest, only for pods with verified access', async () => {
    const answer = other(ofAnn);
    const { puller, records } = await startShared(answer);
    await expect(puller.pull(image, [])).rejects.toThrow('dial tcp');
    await expect(puller.pull(image, [secretOf('bob')])).rejects.toThrow('dial tcp');
    expect(await puller.pull(image, [secretOf('ann')])).toBe(answer);
    expect(puller.mayUse(image, found, [secretOf('ann')])).toBe(true);
    expect(puller.mayUse(image, found, [])).toBe(false);
    expect(records.answers).toEqual([]);
  });

  it('does not share a private image if the error may be a refusal by the registry', async () => {
    const name = `r.example/private/app@sha256:${'1'.repeat(64)}`;
    const { puller, during } = await startShared(other(ofAnn), name);
    runtime.broken.set('pull', new Error(`failed to resolve image: ${name}: not found`));
    await expect(puller.pull(name, [secretOf('ann')])).rejects.toThrow('not found');
    expect(during).toEqual([]);
  });

  it('fails for an image that no node has pulled; a refusal by the registry also fails the pull', async () => {
    const { puller, during } = await startShared(undefined);
    await expect(puller.pull(image, [])).rejects.toThrow('dial tcp');
    const second = await startShared(other({ everyPod: true }));
    runtime.isAway = false;
    await expect(second.puller.pull(image, [secretOf('bob')])).rejects.toThrow('401');
    expect([...during, ...second.during]).toEqual([]);
  });
});

it('remembers resolved digests across a restart', async () => {
  const { puller } = await start();
  await puller.pull('nginx', []);
  const name = 'docker.io/library/nginx';
  const { records } = await start();
  const access = { everyPod: true };
  expect(records.answers).toEqual([{ name: `${name}:latest`, digest: runtime.digest, atMs: clock.nowMs(), access }]);
});
