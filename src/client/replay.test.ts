import { expect, onTestFinished, test, vi } from 'vitest';
import type { ConfigMap } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { Slices } from '../lib/async/time-slices.ts';
import { silentLogger } from '../lib/logger.ts';
import { Prng } from '../lib/prng.ts';
import { Informer } from './informer.ts';
import { FakeApiClient } from './testing/fake-api-client.ts';

const names = Array.from({ length: 40 }, (_, index) => `map-${index}`);

test.each([1, 2, 3])(
  'handlers that are attached while objects change see a consistent history (seed %i)',
  async (seed) => {
    // Makes the replay yield after every object.
    const due = vi.spyOn(Slices.prototype, 'due', 'get').mockReturnValue(true);
    const ending = new AbortController();
    onTestFinished(() => {
      due.mockRestore();
      ending.abort();
    });
    const prng = new Prng(seed);
    const client = new FakeApiClient();
    const present = new Set(names);
    const create = (name: string) => client.create(resources.configMaps, { metadata: { namespace: 'default', name } });
    for (const name of names) await create(name);
    const informer = new Informer<ConfigMap>({ client, resource: resources.configMaps, logger: silentLogger });
    void informer.run(ending.signal);
    await informer.synced;

    const faults: string[] = [];
    const attach = () => {
      const seen = new Map<string, ConfigMap>();
      const note = (object: ConfigMap, old?: ConfigMap) => {
        if (seen.get(object.metadata!.name!) !== old) faults.push(object.metadata!.name!);
        seen.set(object.metadata!.name!, object);
      };
      const forget = ({ metadata }: ConfigMap) => void (seen.delete(metadata!.name!) || faults.push(metadata!.name!));
      const attached = informer.attach({ add: note, update: note, delete: forget });
      expect(seen.size).toBe(0);
      return { seen, attached };
    };
    const handlers = [];
    for (let step = 0; step < 100; step++) {
      if (step % 20 === 0) handlers.push(attach());
      const name = names[prng.integer(0, names.length - 1)]!;
      const key = { namespace: 'default', name };
      if (!present.has(name)) await create(name).then(() => present.add(name));
      else if (prng.chance(0.5)) await client.delete(resources.configMaps, key).then(() => present.delete(name));
      else await client.patch(resources.configMaps, key, 'merge', { data: { step: String(step) } });
      await new Promise(setImmediate);
    }
    for (const { seen, attached } of handlers) {
      expect(await attached).toBe(true);
      expect(new Set(seen.values())).toEqual(new Set(informer.list()));
    }
    expect(faults).toEqual([]);
    const { attached } = attach();
    ending.abort();
    expect(await attached).toBe(false);
  },
);
