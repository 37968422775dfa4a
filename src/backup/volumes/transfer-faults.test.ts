/**
 * Runs complete moves and restores with a fault injected at each API or agent call, combined with an event, such as an
 * agent restart, before each reconciliation.
 */
import { describe, expect, test } from 'vitest';
import { backupContent, FakeTransfer, type Fault, faultKinds } from './testing/fake-transfer.ts';

const maxPasses = 40;
const restore = { snapshot: 'abcdef0123', bytes: 2 ** 30 };
type Event = (world: FakeTransfer) => void;

const events: Record<string, Event> = {
  'the agents restart': (world) => world.restartAgents(),
  'the transfer is canceled': ({ api }) => {
    api.transfer = { ...api.transfer, metadata: { ...api.transfer.metadata, deletionTimestamp: 'now' } };
  },
  'copies fail': (world) => {
    world.copiesFail = true;
  },
  'the target leaves the cluster': ({ api }) => {
    api.nodes = ['n1'];
  },
  'the source leaves the cluster': ({ api }) => {
    api.nodes = ['n2'];
  },
};

interface Scenario {
  readonly create: (fault?: Fault) => FakeTransfer;
  readonly event: Event;
  /** An invariant that must hold after every reconciliation. */
  readonly always: (world: FakeTransfer) => boolean;
  readonly atEnd: (world: FakeTransfer) => boolean;
}

/** Returns the phases in which the runs ended. */
async function explore({ create, event, always, atEnd }: Scenario): Promise<string[]> {
  const ends = new Set<string>();
  const run = async (eventPass: number, fault?: Fault) => {
    const world = create(fault);
    const fail = (what: string) => {
      const state = JSON.stringify({ eventPass, fault, disks: [...world.disks], status: world.api.transfer.status });
      throw new Error(`${what}: ${state}`);
    };
    let passes = 0;
    for (; !world.isFinal; passes++) {
      if (passes === maxPasses) fail('the transfer does not end');
      if (passes === eventPass) event(world);
      await world.pass();
      if (!always(world)) fail('data was lost');
    }
    if (world.api.isHeld || !atEnd(world)) fail('the transfer ended badly');
    ends.add(world.api.transfer.status!.phase!);
    return { passes, effects: world.effects };
  };
  const { passes } = await run(-1);
  for (let eventPass = 0; eventPass <= passes; eventPass++) {
    const { effects } = await run(eventPass);
    for (let effect = 0; effect < effects; effect++)
      for (const kind of faultKinds) await run(eventPass, { effect, kind });
  }
  return [...ends].sort();
}

describe('a move', () => {
  const create = (fault?: Fault) => new FakeTransfer(undefined, fault);
  const hasLastWrite = ({ disks, lastWrite }: FakeTransfer) => [...disks.values()].includes(lastWrite);

  test('succeeds despite any single fault, and leaves exactly one volume', async () => {
    const atEnd = (world: FakeTransfer) => world.bound === 'n2/new' && world.disks.size === 1;
    expect(await explore({ create, event: events['the agents restart']!, always: hasLastWrite, atEnd })).toEqual([
      'Succeeded',
    ]);
  });

  test.each(Object.keys(events).slice(1))('ends with the last write in the claim when %s', async (name) => {
    const atEnd = ({ disks, bound = '', lastWrite, seals, api }: FakeTransfer) =>
      disks.get(bound) === lastWrite && (!seals.has(bound) || !api.nodes.includes('n1'));
    expect(await explore({ create, event: events[name]!, always: hasLastWrite, atEnd })).toEqual([
      'Failed',
      'Succeeded',
    ]);
  });

  test("keeps the source when the target's disk loses the copy", async () => {
    const event: Event = ({ disks, lastWrite }) => void (disks.get('n1/id-a') === lastWrite && disks.delete('n2/new'));
    const ends = await explore({ create, event, always: hasLastWrite, atEnd: () => true });
    expect(ends).toEqual(['Failed', 'Succeeded']);
  });

  test('keeps the only copy when a state restore resets the finished transfer to any earlier state', async () => {
    const first = create();
    const states = [];
    for (; !first.isFinal; await first.pass()) states.push(structuredClone(first.api));
    for (const state of states)
      for (const event of Object.values(events)) {
        const world = create();
        while (!world.isFinal) await world.pass();
        world.api = structuredClone(state);
        event(world);
        for (let pass = 0; pass < maxPasses && !world.isFinal; pass++) await world.pass();
        expect(world.disks.get('n2/new'), JSON.stringify(state.transfer.status)).toBe(world.lastWrite);
      }
  });
});

describe('a restore', () => {
  test.each(Object.keys(events))(
    'never deletes the volume on a node that has left the cluster, even when %s',
    async (name) => {
      const create = (fault?: Fault) => {
        const world = new FakeTransfer(restore, fault);
        world.api.nodes = ['n2'];
        return world;
      };
      const event: Event = (world) => {
        events[name]!(world);
        world.api.nodes = world.api.nodes.filter((node) => node !== 'n1');
      };
      const atEnd = ({ api, disks, bound = '' }: FakeTransfer) =>
        api.transfer.status?.phase === 'Succeeded' ? disks.get(bound) === backupContent : bound === 'n1/id-a';
      expect(await explore({ create, event, always: ({ disks }) => disks.has('n1/id-a'), atEnd })).toContain(
        'Succeeded',
      );
    },
  );

  test('skips a claim that still has its data', async () => {
    const create = (fault?: Fault) => new FakeTransfer(restore, fault);
    const always = ({ bound, disks }: FakeTransfer) => bound === 'n1/id-a' && disks.size === 1 && disks.has(bound);
    expect(await explore({ create, event: () => undefined, always, atEnd: always })).toEqual(['Skipped']);
  });
});

test("suspends the claim's backups before the restored volume is bound, unless the claim still has its data", async () => {
  for (const isLost of [true, false]) {
    const world = new FakeTransfer({ ...restore, holdBackups: true });
    if (isLost) world.disks.clear();
    for (let pass = 0; pass < maxPasses && !world.isFinal; pass++) {
      await world.pass();
      if (world.bound === 'n2/new') expect(world.api.isSkipped).toBe(true);
    }
    expect([world.bound, world.api.isSkipped]).toEqual(isLost ? ['n2/new', true] : ['n1/id-a', undefined]);
  }
});
