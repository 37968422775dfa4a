import { expect, it, onTestFinished } from 'vitest';
import { resources } from '../../api/types.ts';
import { harness, ManualClock } from '../testing/harness.ts';
import { replicaSetOf } from '../testing/objects.ts';
import { ControlLoop } from './control-loop.ts';

it('backs off from a failing object even if restMs also sets a pause between its reconciles', async () => {
  const clock = new ManualClock();
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  client.seed(resources.replicaSets, replicaSetOf('huge', 2_000_000_000));
  let passes = 0;
  const fail = () => Promise.reject(new Error(`refusal ${++passes}`));
  const loop = new ControlLoop(context, { resource: resources.replicaSets, kind: 'ReplicaSet' });
  void loop.runs(1, fail, { restMs: () => 125 }).run();
  for (let step = 0; step < 300; step++) {
    await client.idle(2);
    clock.advance(100);
  }
  expect(passes).toBeGreaterThan(5);
  expect(passes).toBeLessThan(20);
});
