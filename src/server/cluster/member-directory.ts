/**
 * Lists the current members and their addresses. Raft defines the membership, and the registry holds the addresses. The
 * configuration supplies those of members that have not announced themselves yet. A copy is stored on disk, so that a
 * master that lost its state can still find its peers.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFileSync } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { MasterConfig, MasterMember } from '../config.ts';
import type { MemberAddresses } from './member-record.ts';
import type { MemberRegistry } from './member-registry.ts';

export interface DirectoryMember extends MemberAddresses {
  readonly learner: boolean;
}

const fileName = 'members.json';

export interface MemberDirectory {
  list(): readonly DirectoryMember[];
  /** All members whose gRPC address is known, except this master. */
  others(): readonly DirectoryMember[];
  /**
   * Calls the listener on changes until the signal aborts. A leader loop must pass its own signal, or the listener
   * keeps all caches of its term alive.
   */
  onChange(listener: (members: readonly DirectoryMember[]) => void, signal?: AbortSignal): void;
}

export function createMemberDirectory(
  config: MasterConfig,
  raft: Pick<RaftNode<unknown>, 'members' | 'onMembers'>,
  registry: MemberRegistry,
  logger: Logger,
  signal: AbortSignal,
): MemberDirectory {
  const listeners = new Set<(members: readonly DirectoryMember[]) => void>();
  let current: readonly DirectoryMember[] = [];

  const compute = (): DirectoryMember[] =>
    raft.members().map(({ id, name, address, learner }) => {
      const known = registry.get(id) ?? configured(config, id);
      return {
        id,
        name,
        learner,
        raftAddress: address,
        apiAddress: known?.apiAddress ?? '',
        grpcAddress: known?.grpcAddress ?? '',
        etcdAddress: known?.etcdAddress ?? '',
      };
    });
  const update = () => {
    const next = compute();
    if (JSON.stringify(next) === JSON.stringify(current)) return;
    current = next;
    if (next.length > 0) for (const file of copiesOf(config)) saveCopy(file, next, logger);
    for (const listener of listeners) listener(next);
  };
  const end = raft.onMembers(update);
  signal.addEventListener('abort', end, { once: true });
  registry.watch(update, signal);
  update();
  return {
    list: () => current,
    others: () => current.filter(({ id, grpcAddress }) => id !== config.memberId && grpcAddress !== ''),
    onChange(listener, signal) {
      if (signal?.aborted) return;
      listeners.add(listener);
      signal?.addEventListener('abort', () => listeners.delete(listener), { once: true });
    },
  };
}

/**
 * Returns the voting members, which clients may use, with their address on the given port. Members whose address is
 * unknown are left out.
 */
export function servingMembers(
  directory: Pick<MemberDirectory, 'list'>,
  port: 'apiAddress' | 'grpcAddress',
): { readonly name: string; readonly address: string }[] {
  return directory.list().flatMap((member) => {
    const { learner, name, [port]: address } = member;
    return learner || address === '' ? [] : [{ name, address }];
  });
}

export function configured(config: MasterConfig, id: number): MemberAddresses | undefined {
  const member = config.members.find((one) => one.id === id);
  return member && { etcdAddress: '', ...member };
}

/**
 * Returns the members that this master last knew, for tools that run while it is stopped. It falls back to the
 * configured members if the stored list is missing or lacks a gRPC address.
 */
export function knownMembers(config: MasterConfig): readonly MasterMember[] {
  const copy = readCopy(config);
  return copy.length > 0 && copy.every(({ grpcAddress }) => grpcAddress !== '') ? copy : config.members;
}

/** Returns the first readable copy of the member list, or an empty list if there is none, as at the first start. */
function readCopy(config: MasterConfig): readonly DirectoryMember[] {
  for (const file of copiesOf(config)) {
    try {
      return JSON.parse(readFileSync(file, 'utf8')) as DirectoryMember[];
    } catch {
      // This copy is missing or unreadable, so try the next one.
    }
  }
  return [];
}

/**
 * Returns the files that store the member list. If `identityKeyFile` is set, a second one lies beside the key, where it
 * can survive the loss of the data directory. That matters because the first master's configuration lists no other
 * master.
 */
function copiesOf({ dataDir, identityKeyFile, name }: MasterConfig): string[] {
  const beside = identityKeyFile === undefined ? [] : [join(dirname(identityKeyFile), `${name}.${fileName}`)];
  return [join(dataDir, fileName), ...beside];
}

/** Returns the gRPC addresses of the other masters, from the stored member list and the configuration. */
export function addressesToAsk(config: MasterConfig): string[] {
  const others = [...readCopy(config), ...config.members].filter(
    ({ id, grpcAddress }) => id !== config.memberId && grpcAddress,
  );
  return [...new Set(others.map(({ grpcAddress }) => grpcAddress))];
}

function saveCopy(file: string, members: readonly DirectoryMember[], logger: Logger): void {
  try {
    replaceFileSync(file, `${JSON.stringify(members, undefined, 2)}\n`, 0o644);
  } catch (error) {
    logger.warn({ reason: (error as Error).message }, 'could not save the member list to disk');
  }
}
