import { expect, test } from 'vitest';
import { RunningParts } from './part.ts';

test('parts are drained, then stopped, in reverse order, and a failure is logged without blocking the others', async () => {
  const seen: string[] = [];
  const warnings: object[] = [];
  const parts = new RunningParts({ warn: (what: object) => void warnings.push(what) } as never);
  const part = (name: string) => ({
    name,
    drain: () => void seen.push(`drain ${name}`),
    stop: async () => void seen.push(`stop ${name}`),
  });
  parts.add(part('consensus'));
  parts.add(part('http'), {
    name: 'grpc',
    stop() {
      throw new Error('busy');
    },
  });
  parts.add(part('leader'));
  await parts.drain();
  await parts.stop();
  expect(seen).toEqual([
    ...['drain leader', 'drain http', 'drain consensus'],
    ...['stop leader', 'stop http', 'stop consensus'],
  ]);
  expect(warnings).toEqual([{ part: 'grpc', step: 'stop', error: 'Error: busy' }]);
});
