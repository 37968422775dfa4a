/** From claims and the devices of a node to what each claim gets (Kubernetes API, `AllocationResult`). Pure. */
import type { NodeSelector, NodeSelectorRequirement } from '../../../api/generated/types/core-v1.ts';
import type {
  AllocationResult,
  DeviceAllocationConfiguration,
  DeviceClass,
  DeviceRequest,
  ExactDeviceRequest,
  ResourceClaim,
} from '../../../api/generated/types/resource-v1.ts';
import { keyOf } from '../../../client/object-cache.ts';
import { AllocationError, type Effort } from './effort.ts';
import type { NodeDevices, Offered } from './pools.ts';
import { type Alternative, type Met, maxDevices, search } from './search.ts';
import type { Selectors } from './selectors.ts';

export interface Stock extends NodeDevices {
  /** Of a class that exists. */
  deviceClass(name: string): DeviceClass;
  isTaken(id: string): boolean;
  readonly selectors: Selectors;
}

export interface Allocated {
  /** One for each claim. */
  readonly allocations: readonly AllocationResult[];
  /** Higher where more requests got an earlier one of their alternatives. */
  readonly preference: number;
}

interface Wish extends Alternative {
  readonly deviceClass: DeviceClass;
  readonly preference: number;
}

/** Of `firstAvailable`. */
const maxAlternatives = 8;

/** Each under the name that results give it. */
export function alternativesOf({ name, exactly, firstAvailable }: DeviceRequest): [string, ExactDeviceRequest][] {
  return exactly ? [[name, exactly]] : (firstAvailable ?? []).map((one) => [`${name}/${one.name}`, one]);
}

/** Undefined: the node has not got what they ask for. @throws AllocationError */
export function allocate(claims: readonly ResourceClaim[], stock: Stock, effort: Effort): Allocated | undefined {
  effort.nextNode();
  const requests = claims.flatMap((claim, index) =>
    wishesOf(claim, stock, effort).map((alternatives) => ({ claim: index, alternatives })),
  );
  const met = search(requests, effort);
  if (!met && stock.unsound.some(({ state }) => state === 'invalid'))
    throw new AllocationError('invalid resource pools were encountered');
  if (!met) return undefined;
  const allocations = claims.map((claim, index) =>
    allocationOf(
      claim,
      met.filter((one) => one.claim === index),
    ),
  );
  return { allocations, preference: met.reduce((sum, { alternative }) => sum + alternative.preference, 0) };
}

/** For each request its alternatives. */
function wishesOf(claim: ResourceClaim, stock: Stock, effort: Effort): Wish[][] {
  const whose = `claim ${keyOf(claim)}`;
  const { requests, constraints = [] } = claim.spec.devices ?? {};
  const unknown = constraints.findIndex(({ matchAttribute }) => !matchAttribute);
  if (unknown >= 0) throw new AllocationError(`${whose}, constraint #${unknown}: only matchAttribute is supported`);
  const wish = (name: string, wanted: ExactDeviceRequest, preference: number): Wish => {
    const deviceClass = stock.deviceClass(wanted.deviceClassName);
    const isAdmin = wanted.adminAccess === true;
    const isFree = ({ id }: Offered) => isAdmin || !stock.isTaken(id);
    const isMeant = (offered: Offered) =>
      stock.selectors.meets(offered, deviceClass.spec.selectors ?? [], `class ${wanted.deviceClassName}`, effort) &&
      stock.selectors.meets(offered, wanted.selectors ?? [], whose, effort);
    const own = constraints.filter((one) => concerns(one.requests, name));
    const common = { name, isAdmin, deviceClass, preference, constraints: own };
    if (wanted.allocationMode !== 'All')
      return {
        ...common,
        count: wanted.count ?? 1,
        candidates: stock.devices.filter((one) => isFree(one) && isMeant(one)),
      };
    const [unsound] = stock.unsound;
    if (unsound) {
      const state = unsound.state === 'updating' ? 'being updated' : 'invalid';
      const why = `asks for all devices, but resource pool ${unsound.pool} is currently ${state}`;
      throw new AllocationError(`${whose}, request ${name}: ${why}`);
    }
    const all = stock.devices.filter(isMeant);
    // All of none is not enough.
    return { ...common, count: Math.max(1, all.length), candidates: all.filter(isFree) };
  };
  const wishes = (requests ?? []).map((request) =>
    alternativesOf(request).map(([name, wanted], rank) =>
      wish(name, wanted, request.exactly ? 0 : maxAlternatives - rank),
    ),
  );
  const least = wishes.reduce((sum, alike) => sum + Math.min(...alike.map(({ count }) => count)), 0);
  if (least > maxDevices)
    throw new AllocationError(
      `${whose}: number of requested devices ${least} exceeds the claim limit of ${maxDevices}`,
    );
  return wishes;
}

/** No names mean all requests, and that of a request means each of its alternatives. */
function concerns(names: readonly string[] | undefined, alternative: string): boolean {
  return !names?.length || names.includes(alternative) || names.includes(alternative.split('/')[0]!);
}

function allocationOf(claim: ResourceClaim, met: readonly Met<Wish>[]): AllocationResult {
  const results = met.flatMap(({ alternative: { name, isAdmin }, devices }) =>
    devices.map(({ slice, device }) => ({
      request: name,
      driver: slice.driver,
      pool: slice.pool.name,
      device: device.name,
      ...(isAdmin && { adminAccess: true }),
    })),
  );
  const config = configOf(
    claim,
    met.map(({ alternative }) => alternative),
  );
  const nodeSelector = nodesOf(met.flatMap(({ devices }) => devices));
  return {
    devices: { ...(results.length > 0 && { results }), ...(config.length > 0 && { config }) },
    ...(nodeSelector && { nodeSelector }),
  };
}

/** What drivers are to set up: first what the classes say, then what the claim does. */
function configOf({ spec }: ResourceClaim, taken: readonly Wish[]): DeviceAllocationConfiguration[] {
  const ofClasses = [...Map.groupBy(taken, ({ deviceClass }) => deviceClass)].flatMap(([deviceClass, wishes]) =>
    (deviceClass.spec.config ?? []).map((one) => ({
      ...one,
      source: 'FromClass',
      requests: wishes.map(({ name }) => name),
    })),
  );
  const ofClaim = (spec.devices?.config ?? [])
    .filter(({ requests }) => !requests?.length || taken.some(({ name }) => concerns(requests, name)))
    .map((one) => ({ ...one, source: 'FromClaim' }));
  return [...ofClasses, ...ofClaim];
}

/** Those that reach all of the devices; undefined: every node does. */
function nodesOf(devices: readonly Offered[]): NodeSelector | undefined {
  const nodeName = devices.find(({ slice }) => slice.nodeName)?.slice.nodeName;
  if (nodeName)
    return { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }] };
  // The selector of a slice has one term.
  const terms = devices.flatMap(({ slice }) => slice.nodeSelector?.nodeSelectorTerms ?? []);
  if (terms.length === 0) return undefined;
  const matchExpressions = distinct(terms.flatMap((term) => term.matchExpressions ?? []));
  const matchFields = distinct(terms.flatMap((term) => term.matchFields ?? []));
  return {
    nodeSelectorTerms: [
      { ...(matchExpressions.length > 0 && { matchExpressions }), ...(matchFields.length > 0 && { matchFields }) },
    ],
  };
}

function distinct(requirements: readonly NodeSelectorRequirement[]): NodeSelectorRequirement[] {
  return [...new Map(requirements.map((one) => [JSON.stringify([one.key, one.operator, one.values]), one])).values()];
}
