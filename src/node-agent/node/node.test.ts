import { describe, expect, it } from 'vitest';
import { hollowMachine } from './machine.ts';
import { nodeObject, nodeStatus, sameNodeStatus } from './node-object.ts';
import { reservedOf } from './reserved.ts';

describe('nodeStatus', () => {
  const identity = {
    name: 'n1',
    address: '192.0.2.1',
    port: 10250,
    labels: { zone: 'z' },
    machine: hollowMachine('n1'),
    runtimeVersion: 'hollow://1',
  };
  const health = { notReady: undefined, memoryPressure: false, diskPressure: false, pidPressure: false };

  it('reports capacity and conditions, and nodeObject adds the labels', () => {
    const status = nodeStatus(identity, health, undefined, 1_000);
    expect(status.capacity).toMatchObject({ cpu: '32', pods: '110' });
    expect(status.conditions?.map(({ type, status: value }) => `${type}=${value}`)).toEqual([
      'MemoryPressure=False',
      'DiskPressure=False',
      'PIDPressure=False',
      'Ready=True',
    ]);
    expect(nodeObject(identity, status).metadata?.labels).toMatchObject({ 'kubernetes.io/hostname': 'n1', zone: 'z' });
  });

  it('reports an external address after the internal one', () => {
    expect(nodeStatus({ ...identity, externalAddress: '203.0.113.1' }, health, undefined, 1_000).addresses).toEqual([
      { type: 'InternalIP', address: '192.0.2.1' },
      { type: 'ExternalIP', address: '203.0.113.1' },
      { type: 'Hostname', address: 'n1' },
    ]);
  });

  it('subtracts reservations and eviction thresholds from allocatable', () => {
    const reservations = { systemReserved: { cpu: '200m', memory: '1Gi' }, kubeReserved: { cpu: '300m' } };
    const machine = { ...identity.machine, maxPods: 20 };
    const reserved = reservedOf(machine, reservations, { 'memory.available': '1Gi', 'nodefs.available': '50%' });
    const status = nodeStatus({ ...identity, machine: { ...machine, reserved } }, health, undefined, 1_000);
    // The quantities are in the canonical form that the API stores.
    const capacity = { cpu: '32', memory: '256Gi', 'ephemeral-storage': '1Ti', pods: '20' };
    expect(status.capacity).toEqual(capacity);
    const rest = { cpu: '31500m', memory: '254Gi', 'ephemeral-storage': '512Gi' };
    expect(status.allocatable).toEqual({ ...capacity, ...rest });
  });

  it("uses kubelet's messages for the pressure conditions", () => {
    const messages = (isShort: boolean) => {
      const pressure = { memoryPressure: isShort, diskPressure: isShort, pidPressure: isShort };
      const { conditions = [] } = nodeStatus(identity, { ...health, ...pressure }, undefined, 1_000);
      return conditions.slice(0, 3).map(({ message }) => message);
    };
    expect(messages(false)).toEqual([
      'kubelet has sufficient memory available',
      'kubelet has no disk pressure',
      'kubelet has sufficient PID available',
    ]);
    expect(messages(true)).toEqual([
      'kubelet has insufficient memory available',
      'kubelet has disk pressure',
      'kubelet has insufficient PID available',
    ]);
  });

  it('keeps the time of a transition, and does not count a heartbeat as a change', () => {
    const first = nodeStatus(identity, health, undefined, 1_000);
    const second = nodeStatus(identity, health, first, 5_000);
    expect(sameNodeStatus(first, second)).toBe(true);
    const third = nodeStatus(identity, { ...health, notReady: { reason: 'r', message: 'm' } }, second, 9_000);
    expect(sameNodeStatus(second, third)).toBe(false);
    const ready = third.conditions?.find(({ type }) => type === 'Ready');
    expect(ready).toMatchObject({ status: 'False', reason: 'r', lastTransitionTime: '1970-01-01T00:00:09Z' });
    expect(third.conditions?.[0]?.lastTransitionTime).toBe('1970-01-01T00:00:01Z');
  });
});
