/** Wraps a provider for the controllers: batches machine lookups and reads all pages of each list. */

import type { CloudCalls } from './calls.ts';
import type {
  LoadBalancers,
  Machine,
  Machines,
  NodeGroup,
  NodeGroups,
  NodeIdentity,
  Route,
  Routes,
} from './provider.ts';
import { CloudError, type CloudProvider } from './provider.ts';

/** The maximum number of nodes in one lookup. */
const maxNodes = 100;
const maxPages = 10_000;

export interface Cloud extends Pick<CloudProvider, 'name' | 'loadBalancerClass'> {
  readonly machines?: MachineFinder | undefined;
  readonly routes?: WholeRoutes | undefined;
  readonly loadBalancers?: LoadBalancers | undefined;
  readonly nodeGroups?: WholeNodeGroups | undefined;
}

/** Resolves to undefined if the provider's response omits the node. */
export type MachineFinder = (node: NodeIdentity) => Promise<Machine | undefined>;

export interface WholeRoutes {
  list(): Promise<readonly Route[]>;
  create(route: Route): Promise<void>;
  delete(route: Route): Promise<void>;
}

export interface WholeNodeGroups {
  list(): Promise<readonly NodeGroup[]>;
  grow(group: string, size: number): Promise<void>;
  remove(group: string, providerId: string): Promise<void>;
}

export function createCloud(provider: CloudProvider, calls: CloudCalls): Cloud {
  const { name, loadBalancerClass, machines, routes, loadBalancers, nodeGroups } = provider;
  return {
    name,
    loadBalancerClass,
    machines: machines && machineFinder(machines, calls),
    routes: routes && wholeRoutes(routes, calls),
    nodeGroups: nodeGroups && wholeNodeGroups(nodeGroups, calls),
    loadBalancers: loadBalancers && {
      atOnce: loadBalancers.atOnce,
      holdsServices: loadBalancers.holdsServices,
      ensure: (service, surroundings) =>
        calls.run('creating or updating a load balancer', (signal) =>
          loadBalancers.ensure(service, surroundings, signal),
        ),
      release: (key, service) =>
        calls.run('removing a load balancer', (signal) => loadBalancers.release(key, service, signal)),
    },
  };
}

interface Question {
  readonly node: NodeIdentity;
  readonly answer: Promise<Machine | undefined>;
  readonly settle: (machine: Machine | undefined) => void;
  readonly fail: (error: unknown) => void;
}

/**
 * Batches lookups: those made in the same event loop turn, or while a call is in flight, share the next call, up to
 * {@link maxNodes} per call.
 */
function machineFinder(machines: Machines, calls: CloudCalls): MachineFinder {
  const waiting = new Map<string, Question>();
  let isAsking = false;

  async function askAll(): Promise<void> {
    isAsking = true;
    await new Promise((resolve) => setImmediate(resolve));
    while (waiting.size > 0) {
      const batch = [...waiting.values()].slice(0, maxNodes);
      for (const { node } of batch) waiting.delete(node.name);
      await ask(batch);
    }
    isAsking = false;
  }

  async function ask(batch: readonly Question[]): Promise<void> {
    const nodes = batch.map(({ node }) => node);
    try {
      const answers = await calls.run('looking up machines', (signal) => machines.get(nodes, signal));
      const byNode = new Map(answers.map((machine) => [machine.node, machine]));
      for (const { node, settle } of batch) settle(byNode.get(node.name));
    } catch (error) {
      for (const { fail } of batch) fail(error);
    }
  }

  return (node) => {
    const known = waiting.get(node.name);
    if (known) return known.answer;
    const { promise: answer, resolve: settle, reject: fail } = Promise.withResolvers<Machine | undefined>();
    waiting.set(node.name, { node, answer, settle, fail });
    if (!isAsking) void askAll();
    return answer;
  };
}

function wholeRoutes(routes: Routes, calls: CloudCalls): WholeRoutes {
  return {
    list: () =>
      allPages(calls, 'routes', async (page, signal) => {
        const { routes: items, nextPage } = await routes.list(page, signal);
        return { items, nextPage };
      }),
    create: (route) => calls.run('creating a route', (signal) => routes.create(route, signal)),
    delete: (route) => calls.run('removing a route', (signal) => routes.delete(route, signal)),
  };
}

function wholeNodeGroups(nodeGroups: NodeGroups, calls: CloudCalls): WholeNodeGroups {
  return {
    list: () =>
      allPages(calls, 'node groups', async (page, signal) => {
        const { groups: items, nextPage } = await nodeGroups.list(page, signal);
        return { items, nextPage };
      }),
    grow: (group, size) => calls.run('growing a node group', (signal) => nodeGroups.grow(group, size, signal)),
    remove: (group, id) => calls.run('removing a machine', (signal) => nodeGroups.remove(group, id, signal)),
  };
}

interface Page<T> {
  readonly items: readonly T[];
  readonly nextPage?: string | undefined;
}

/** Reads all pages or fails. Given a partial list, the controllers would treat the omitted items as missing. */
async function allPages<T>(
  calls: CloudCalls,
  what: string,
  read: (page: string | undefined, signal: AbortSignal) => Promise<Page<T>>,
): Promise<T[]> {
  const all: T[] = [];
  const seen = new Set<string>();
  for (let page: string | undefined; ; ) {
    const { items, nextPage } = await calls.run(`listing ${what}`, (signal) => read(page, signal));
    all.push(...items);
    if (!nextPage) return all;
    if (seen.has(nextPage) || seen.size === maxPages)
      throw new CloudError(`the cloud provider's list of ${what} repeats a page token or has too many pages`);
    seen.add(nextPage);
    page = nextPage;
  }
}
