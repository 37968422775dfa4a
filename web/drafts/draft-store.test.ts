import { expect, test } from 'vitest';
import { type DraftStorage, DraftStore } from './draft-store.ts';

function storageOf(items: Map<string, string>, maxLength = 1_000): DraftStorage {
  return {
    getItem: (key) => items.get(key) ?? null,
    removeItem: (key) => void items.delete(key),
    setItem(key, value) {
      if (value.length > maxLength) throw new Error('quota exceeded');
      items.set(key, value);
    },
  };
}

test('a draft survives a reload for its user only, until it is discarded', () => {
  const storage = storageOf(new Map());
  const store = new DraftStore(storage, 'anna');
  store.set('web', { text: 'a: 1' });
  expect(store.isAtRisk).toBe(false);
  expect(new DraftStore(storage, 'anna').get('web')).toEqual({ text: 'a: 1' });
  expect(new DraftStore(storage, 'bert').keys).toEqual([]);
  store.clear();
  expect(new DraftStore(storage, 'anna').keys).toEqual([]);
});

test('a draft that becomes memory-only is removed from storage', () => {
  const items = new Map<string, string>();
  const store = new DraftStore(storageOf(items), 'anna');
  store.set('create', 'password: tiger');
  store.set('create', 'password: tiger\nkind: Secret', { isMemoryOnly: true });
  expect([items.size, store.isAtRisk, store.keys]).toEqual([0, true, ['create']]);
  store.set('create', undefined);
  expect(store.isAtRisk).toBe(false);
});

test('with full or corrupt storage the draft stays in memory, and a reload does not restore an older one', () => {
  const storage = storageOf(new Map([['trimast-drafts-v1/anna', '{']]), 50);
  const store = new DraftStore(storage, 'anna');
  store.set('web', 'short');
  store.set('web', 'long'.repeat(50));
  expect([store.get('web'), store.isAtRisk]).toEqual(['long'.repeat(50), true]);
  expect(new DraftStore(storage, 'anna').keys).toEqual([]);
});
