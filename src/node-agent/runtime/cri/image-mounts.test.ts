import { expect, it } from 'vitest';
import { mountArguments, shortenLayers } from './image-mounts.ts';

it('builds read-only mount arguments from the mount that containerd returns', () => {
  const layers = { type: 'overlay', source: 'overlay', options: ['index=off', 'lowerdir=/b:/a'] };
  expect(mountArguments(layers, '/v')).toEqual(['-t', 'overlay', '-o', 'index=off,lowerdir=/b:/a,ro', 'overlay', '/v']);
  const layer = { type: 'bind', source: '/a', options: ['ro', 'rbind'] };
  expect(mountArguments(layer, '/v')).toEqual(['-o', 'ro,rbind', '/a', '/v']);
});

it('makes layer paths relative to their common directory, to shorten the mount options', () => {
  const options = ['index=off', 'lowerdir=/s/snapshots/12/fs:/s/snapshots/1/fs:/s/snapshots/3/fs'];
  expect(shortenLayers({ type: 'overlay', source: 'overlay', options })).toEqual({
    type: 'overlay',
    source: 'overlay',
    options: ['index=off', 'lowerdir=12/fs:1/fs:3/fs'],
    folder: '/s/snapshots',
  });
  const bind = { type: 'bind', source: '/a', options: ['ro'] };
  expect(shortenLayers(bind)).toEqual({ ...bind, folder: '/' });
});
