import { expect, test } from 'vitest';
import { cniPathOnNode } from './cni-paths.ts';

test.each([
  ['/etc/cni/net.d', '/node/conf'],
  ['/etc/cni/net.d/multus.d', '/node/conf/multus.d'],
  ['/opt/cni//bin', '/node/bin'],
  ['/opt/cni/binaries', '/opt/cni/binaries'],
  ['/etc/cni/net.d/../../passwd', '/etc/cni/net.d/../../passwd'],
])('maps the hostPath %s to %s', (path, expected) => {
  expect(cniPathOnNode(path, { confDir: '/node/conf', binDir: '/node/bin' })).toBe(expected);
});
