/** The client of release 8b724f9 lacks the methods that only pods with device claims need. */
import { type WithOptional, withDefaults } from '../lib/with-defaults.ts';
import type { Decides } from './known-cluster.ts';

export type ReleasedDecides = Omit<Decides, 'client'> & {
  readonly client: WithOptional<Decides['client'], 'create' | 'patch' | 'delete'>;
};

export function completeClient({ client }: ReleasedDecides): Decides['client'] {
  const lacks = (method: string) => (): Promise<never> =>
    Promise.reject(new Error(`this pod's device claims need a client with the method "${method}"`));
  return withDefaults(client, { create: lacks('create'), patch: lacks('patch'), delete: lacks('delete') });
}
