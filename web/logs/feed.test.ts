import { afterEach, expect, test, vi } from 'vitest';
import { attemptOf, type Pod } from './attempts.ts';
import { podOfDeleted } from './deleted-pods.ts';
import { LogFeed } from './feed.ts';

afterEach(() => vi.unstubAllGlobals());

const podOf = (name: string): Pod => ({
  metadata: { name, namespace: 'n', uid: name },
  spec: { containers: [{ name: 'c' }] },
  status: { containerStatuses: [{ name: 'c', containerID: 'containerd://1', state: { terminated: {} } }] },
});
const deletedPod = (name: string): Pod =>
  podOfDeleted({ node: 'node-1', id: name, namespace: 'n', name, uid: name, containers: ['c'], removedAtMs: 1 });

test('the logs of deleted pods are read, but no log is read twice', async () => {
  const asked: string[] = [];
  vi.stubGlobal('fetch', async (path: string) => {
    asked.push(path.split('?')[0]!);
    return new Response('2026-01-02T03:04:05Z x\n');
  });
  const feed = new LogFeed({ beginning: { tailLines: 9 }, previous: false });
  const follow = (...pods: readonly Pod[]) => feed.follow(pods.map((pod) => attemptOf(pod, 'c')!));
  follow(podOf('a'));
  follow(podOf('a'), deletedPod('b'));
  await vi.waitFor(() => expect(feed.store.lines.length).toBe(2));
  follow(deletedPod('a'), deletedPod('b'), deletedPod('c'));
  await vi.waitFor(() => expect(feed.store.lines.length).toBe(3));
  feed.stop();
  expect(asked).toEqual([
    '/api/v1/namespaces/n/pods/a/log',
    '/trimast/logs/removed/node-1/b/c',
    '/trimast/logs/removed/node-1/c/c',
  ]);
  expect(feed.store.lines.filter(({ isNote }) => isNote)).toEqual([]);
});
