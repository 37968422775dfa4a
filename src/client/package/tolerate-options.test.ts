import { expect, test } from 'vitest';
import type { Call } from './check-options.ts';
import { tolerateOptions } from './tolerate-options.ts';

const accepted = (call: Call, options: object) => tolerateOptions(call, options, () => {});

test('getters and methods of a class are options', () => {
  class Config {
    readonly #file = '/staging';
    get kubeconfig() {
      return this.#file;
    }
    onProblem() {}
    describe() {}
    get summary(): string {
      throw new Error('an unrelated getter was read');
    }
  }
  const config = new (class extends Config {})();
  expect(accepted('connect', config)).toEqual({ kubeconfig: '/staging', onProblem: config.onProblem });
});

test('inherited options apply unless they are overridden, also in preconditions', () => {
  const options = Object.assign(Object.create({ namespace: 'a', labelSelector: 'k=v', limit: 1 }), { limit: '2' });
  expect(accepted('list', options)).toEqual({ namespace: 'a', labelSelector: 'k=v', limit: 2 });
  const deletion = accepted('delete', { preconditions: Object.create({ uid: 'u' }) });
  expect(JSON.stringify(deletion)).toBe('{"preconditions":{"uid":"u"}}');
});

test('inherited options are checked', () => {
  class Dry {
    get dryRun() {
      return true;
    }
  }
  expect(() => accepted('create', new Dry())).toThrow('unknown option "dryRun"');
  expect(() => accepted('list', Object.create({ selector: 'k=v' }))).toThrow('unknown option "selector"');
  expect(() => accepted('list', Object.create({ namespace: {} }))).toThrow('must be of type string');
  expect(() => accepted('delete', { preconditions: Object.create({ id: 'u' }) })).toThrow('unknown option "id"');
});

test.each([{ namspace: 'a' }, { nodeName: 'n1' }, { params: { labelSelector: 'k=v' } }, { metadata: {} }])(
  'list refuses %j, which may be meant as a filter',
  (options) => expect(() => accepted('list', options)).toThrow('unknown option'),
);

test('inherited members that resemble filters are ignored in connect, and beside a selector', () => {
  expect(accepted('connect', Object.create({ context: 'a', namespace: 'b' }))).toEqual({ context: 'a' });
  expect(accepted('list', Object.create({ labelSelector: 'k=v', labels: {} }))).toEqual({ labelSelector: 'k=v' });
});

test.each<[Call, object, string]>([
  ['deleteCollection', { labelSelector: 'k=v' }, 'ns'],
  ['deleteCollection', { labelSelector: undefined }, 'labels'],
  ['deleteCollection', { fieldSelector: 'k=v' }, 'labelselector'],
  ['deleteCollection', {}, 'names'],
  ['delete', {}, 'resourceVersion'],
  ['list', { labelSelector: 'k=v' }, 'ns'],
  ['list', { labelSelector: undefined }, 'labels'],
  ['list', { fieldSelector: 'k=v' }, 'labels'],
  ['connect', {}, 'kubeConfig'],
  ['connect', { kubeconfig: '/staging' }, 'contextName'],
])('%s with %j refuses the inherited getter %s, which may be meant to select the target', (call, own, name) => {
  const options = Object.assign(Object.create(Object.defineProperty({}, name, { get: () => 'a' })), own);
  expect(() => accepted(call, options)).toThrow(`unknown option "${name}"`);
});

test.each(['deleteCollection', 'list', 'connect'] as const)('%s refuses a promise of options', (call) => {
  expect(() => tolerateOptions(call, Promise.resolve({}), () => {})).toThrow('await');
});

test.each<[Call, object, string]>([
  ['delete', {}, 'isForced'],
  ['deleteCollection', { namespace: 'a', labelSelector: 'k=v' }, 'description'],
  ['list', {}, 'fields'],
  ['connect', {}, 'configDir'],
  ['connect', {}, 'serverPort'],
])('%s with %j ignores the unrelated getter %s', (call, own, name) => {
  const options = Object.assign(Object.create(Object.defineProperty({}, name, { get: () => 'a' })), own);
  expect(accepted(call, options)).toEqual(own);
});

test('delete refuses options that would lose their dry run or preconditions', () => {
  expect(() => accepted('delete', { preconditions: Promise.resolve({ uid: 'a' }) })).toThrow('await');
  expect(() => accepted('delete', new Map([['dryRun', ['All']]]))).toThrow('Object.fromEntries');
  expect(() => accepted('delete', new URLSearchParams('dryRun=All'))).toThrow('Object.fromEntries');
});
