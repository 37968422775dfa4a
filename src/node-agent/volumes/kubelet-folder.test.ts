import { expect, it } from 'vitest';
import { KubeletFolder } from './kubelet-folder.ts';
import { isShared } from './shared-mounts.ts';

it('maps paths in /var/lib/kubelet, and no others', () => {
  const folder = new KubeletFolder('/data/worker-1/kubelet');
  const pairs = [
    ['/var/lib/kubelet', '/data/worker-1/kubelet'],
    ['/var/lib/kubelet/plugins/a.example.com/csi.sock', '/data/worker-1/kubelet/plugins/a.example.com/csi.sock'],
  ] as const;
  for (const [inPods, onNode] of pairs) {
    expect(folder.onNode(inPods)).toBe(onNode);
    expect(folder.inPods(onNode)).toBe(inPods);
  }
  expect(folder.onNode('/var/lib//kubelet/x/../pods/')).toBe('/data/worker-1/kubelet/pods/');
  for (const path of ['/var/lib', '/var/lib/kubelet-2', '/var/lib/kubelet/../other', '/'])
    expect(folder.onNode(path)).toBe(path);
});

it('detects whether a directory is on a shared mount', () => {
  const mountinfo = [
    '28 1 254:0 / / rw,relatime - ext4 /dev/vda rw',
    '40 28 0:30 / /srv rw shared:5 - tmpfs tmpfs rw',
    '41 40 0:31 / /srv/own\\040one rw master:2 - tmpfs tmpfs rw',
    '42 28 0:32 / /srv-2 rw - tmpfs tmpfs rw',
  ].join('\n');
  const shared = ['/', '/srv', '/srv/deep/er', '/srv/own one/x', '/srv-2/x'].filter((path) =>
    isShared(mountinfo, path),
  );
  expect(shared).toEqual(['/srv', '/srv/deep/er']);
});
