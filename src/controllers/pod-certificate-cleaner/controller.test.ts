import { expect, it, onTestFinished } from 'vitest';
import { timestamp } from '../shared/time.ts';
import { harness, ManualClock } from '../testing/harness.ts';
import { podCertificateCleanerController, podCertificateRequests } from './controller.ts';

it('deletes each request 15 minutes after its creation', async () => {
  const minuteMs = 60_000;
  const clock = new ManualClock(20 * minuteMs);
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  for (const minute of [0, 10, 20]) {
    const metadata = { namespace: 'default', name: `at-${minute}`, creationTimestamp: timestamp(minute * minuteMs) };
    client.seed(podCertificateRequests, { metadata });
  }
  void podCertificateCleanerController(context).run();
  const leftAfter = async (ms: number) => {
    clock.advance(ms);
    await client.idle();
    return client.all(podCertificateRequests).map(({ metadata }) => metadata?.name);
  };
  expect(await leftAfter(0)).toEqual(['at-10', 'at-20']);
  expect(await leftAfter(5 * minuteMs - 1)).toEqual(['at-10', 'at-20']);
  expect(await leftAfter(1)).toEqual(['at-20']);
});
