import { expect, it } from 'vitest';
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { Informer } from '../../../client/informer.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { MountedVolumes } from './mounted-volumes.ts';

const noNodes = { addIndexer: () => undefined, byIndex: () => [] } as unknown as Informer<Node>;
const node = (name: string, uid: string, ...volumesInUse: string[]): Node => ({
  metadata: { name, uid },
  status: { volumesInUse },
});

it('treats a Node that was replaced within one change as deleted', () => {
  const mounted = new MountedVolumes(noNodes, new ManualClock());
  mounted.observe({ old: node('a', '1', 'disk'), object: node('a', '2'), isGone: false });
  expect(mounted.find('disk')).toEqual({ node: 'a', leftMs: 360_000 });
});

it('remembers the volumes of one deleted Node when another is deleted', () => {
  const clock = new ManualClock();
  const mounted = new MountedVolumes(noNodes, clock);
  mounted.observe({ old: undefined, object: node('a', '1', 'disk'), isGone: true });
  clock.advance(60_000);
  mounted.observe({ old: undefined, object: node('b', '2', 'other'), isGone: true });
  expect(mounted.find('disk')).toEqual({ node: 'a', leftMs: 300_000 });
});
