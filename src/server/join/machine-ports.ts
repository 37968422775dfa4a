/** The standard ports of the cluster's hosts. */
import type { MasterMember } from '../config.ts';

/** Peers use the `lifeline` port to detect a master's exit at once. */
export const machinePorts = { api: 6443, grpc: 6444, raft: 6445, lifeline: 6446, etcd: 2379, agent: 10250 } as const;

export function at(address: string, port: number): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

export function masterMember(id: number, name: string, address: string): MasterMember {
  return {
    id,
    name,
    apiAddress: at(address, machinePorts.api),
    grpcAddress: at(address, machinePorts.grpc),
    raftAddress: at(address, machinePorts.raft),
    etcdAddress: at(address, machinePorts.etcd),
  };
}
