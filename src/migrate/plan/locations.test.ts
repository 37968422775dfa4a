import { expect, test } from 'vitest';
import { classType, type Item } from '../model.ts';
import { claim, copyOf, findingsOf, item, plan } from '../testing/clusters.ts';

const id = 'persistentvolumeclaims/shop/photos';
const nas = { storageClassName: 'nas' };
const nasClass = (parameters = {}) => item(`${classType}/nas`, { provisioner: 'nfs.csi.k8s.io', parameters });
const share = (subdir: string) => ({ csi: { volumeAttributes: { server: 'nas.test', share: '/export', subdir } } });
const volume = (name: string, spec: object, phase = 'Available') =>
  item(`persistentvolumes/${name}`, { spec: { ...nas, ...spec }, status: { phase } });
const machine = (bootID: string) => item('nodes/a', { status: { nodeInfo: { machineID: 'm', bootID } } });
const photos = (spec: object) => claim('photos', { ...spec, claimRef: { namespace: 'shop', name: 'photos' } }, nas);
const blockersOf = (items: Item[], target: Item[]) => findingsOf(plan(items, { target })).match(/^blocker: .*/gm) ?? [];

test.each([
  [`\${pvc.metadata.namespace}/\${pvc.metadata.name}`, 1],
  [`shop/photos/\${pv.metadata.name}`, 1],
  ['shop', 1],
  [`\${pvc.metadata.namespace}/\${pvc.metadata.name}-new`, 0],
  [`\${pv.metadata.name}`, 0],
])('a StorageClass with the subDir %s causes %i blockers about storage that the source uses', (subDir, count) => {
  const blockers = blockersOf(photos(share('shop/photos')), [
    nasClass({ server: 'nas.test', share: '/export/', subDir }),
  ]);
  expect(blockers).toEqual(
    Array(count).fill(expect.stringContaining('same storage as PersistentVolume photos of the source')),
  );
});

test('the same host path is a blocker on the same machine, and a warning on another', () => {
  const path = { hostPath: { path: '/nas/photos' } };
  const source = [...photos(path), machine('boot')];
  const target = (bootID: string) => [nasClass(), volume('photos', path), machine(bootID)];
  expect(blockersOf(source, target('boot'))).toEqual([expect.stringContaining('same storage')]);
  expect(blockersOf(source, target('other'))).toEqual([]);
  expect(findingsOf(plan(source, { target: target('other') }))).toContain('--check-volumes');
});

test("a claim keeps its volume's name, and cannot get another application's volume", () => {
  const wiki = volume('wiki', { claimRef: { namespace: 'docs', name: 'wiki' } }, 'Bound');
  const source = [...photos(share('photos')), wiki];
  const target = [nasClass(), volume('wiki', share('new-wiki'))];
  expect(blockersOf(source, target)).toEqual([expect.stringContaining('belongs to the claim docs/wiki')]);
  target.push(volume('photos', share('new-photos')));
  expect(blockersOf(source, target)).toEqual([]);
  expect(copyOf(plan(source, { target }), id).object.spec).toMatchObject({ volumeName: 'photos' });
  target.push(volume('music', { ...share('new-photos/music'), claimRef: { name: 'music' } }, 'Bound'));
  expect(blockersOf(source, target)).toEqual([
    expect.stringContaining('same storage as PersistentVolume music of the target'),
  ]);
});

test("a provisioner's own volume, whose directory contains all volumes that it provisions, is not a conflict", () => {
  const root = volume('provisioner', { ...share(''), claimRef: { name: 'provisioner' } }, 'Bound');
  expect(
    blockersOf(photos({ hostPath: { path: '/photos' } }), [nasClass(), volume('photos', share('a')), root]),
  ).toEqual([]);
});
