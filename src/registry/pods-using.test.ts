import { expect, test } from 'vitest';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { findUser } from './pods-using.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const repository = { namespace: 'team', name: 'app' };
const pod = (image: string, imageID = '', phase = 'Running'): Pod => ({
  metadata: { namespace: 'team', name: 'web' },
  spec: { containers: [{ name: 'main', image }] },
  status: { phase, containerStatuses: [{ name: 'main', image, imageID, ready: true, restartCount: 0 }] },
});

test.each([
  ['by tag', pod('10.0.0.1:6443/team/app:1'), 'team/web'],
  [
    'by digest, whatever its tag stands for now',
    pod('10.0.0.1:6443/team/app:0', `10.0.0.1:6443/team/app@${digest}`),
    'team/web',
  ],
  ['by a host without a port', pod('registry.example/team/app:1'), 'team/web'],
  ['by tag and digest', pod(`10.0.0.1:6443/team/app:0@${digest}`), 'team/web'],
  ['not when it has ended', pod('10.0.0.1:6443/team/app:1', '', 'Succeeded'), undefined],
  ['not another repository', pod('10.0.0.1:6443/team/app2:1'), undefined],
  ['not another registry without a port', pod('docker.io/team/app:1'), undefined],
])('findUser decides whether a pod uses an image: %s', (_, one, user) =>
  expect(findUser([one], repository, [digest], ['1'])).toBe(user),
);

test('an image reference without a tag uses the tag latest', () => {
  expect(findUser([pod('10.0.0.1:6443/team/app')], repository, [], ['latest'])).toBe('team/web');
});
