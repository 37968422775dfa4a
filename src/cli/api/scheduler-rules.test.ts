import { expect, test } from 'vitest';
import { schedulerRules } from './scheduler-rules.ts';

const kind = 'apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n';

test('uses the scheduler configuration that a master reports, or else the default, with a note if the request fails', async () => {
  const notes: string[] = [];
  const ask = (answer: () => string) => schedulerRules({ raw: async () => answer() }, (note) => void notes.push(note));
  const own = await ask(() =>
    JSON.stringify({ schedulerConfiguration: `${kind}profiles: [{ schedulerName: packing }]` }),
  );
  expect(own?.({}).map(({ schedulerName }) => schedulerName)).toEqual(['packing']);
  expect(await ask(() => '{"name":"m1"}')).toBeUndefined();
  expect(notes).toEqual([]);
  const refuse = () => {
    throw new Error('forbidden');
  };
  expect(await ask(refuse)).toBeUndefined();
  expect(notes).toEqual([expect.stringContaining('could not be read: forbidden')]);
});
