import { expect, test, vi } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { Tracer } from './index.ts';

const call = vi.hoisted(() => vi.fn());
vi.mock('../outgoing/https-endpoint.ts', () => ({
  HttpsEndpoint: class {
    call = call;
    close = () => undefined;
  },
}));

test('while the collector hangs, spans beyond one batch and a full buffer are dropped and counted', async () => {
  const collector = Promise.withResolvers<void>();
  call.mockReturnValue(collector.promise);
  const warn = vi.fn();
  const config = { url: 'https://collector.test', samplingRatePerMillion: 1_000_000 };
  const tracer = new Tracer(config, 'm1', new ManualClock(0), { warn } as unknown as Logger);
  for (let count = 0; count < 4_000; count++) tracer.begin('GET', undefined)!.end({}, 200);
  collector.resolve();
  await tracer.close();
  const batches = call.mock.calls.map(([, body]) => body.resourceSpans[0].scopeSpans[0].spans.length);
  expect(batches).toEqual([512, 512, 512, 512, 512]);
  expect(warn.mock.calls).toEqual([[{ spans: 4_000 - 5 * 512 }, expect.stringContaining('dropped')]]);
});
