/**
 * Who is a member now and where: consensus says who, the registry where, the configuration file fills in for members that have not announced
 * themselves yet. A copy lies in the data folder, so that a master that lost its state still knows whom to ask.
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
  /** Others than this master. */
  others(): readonly DirectoryMember[];
  /** Until the signal aborts. A leader loop must pass its own, or the listener keeps all caches of its term alive. */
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

/** Whom clients may ask, by the address of one port: members that vote. */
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

/** The members as this master knew them last, for who looks while it does not run. */
export function knownMembers(config: MasterConfig): readonly MasterMember[] {
  const copy = readCopy(config);
  return copy.length > 0 && copy.every(({ grpcAddress }) => grpcAddress !== '') ? copy : config.members;
}

/** Empty: the first start. The configuration is all there is. */
function readCopy(config: MasterConfig): readonly DirectoryMember[] {
  for (const file of copiesOf(config)) {
    try {
      return JSON.parse(readFileSync(file, 'utf8')) as DirectoryMember[];
    } catch {
      // Not written yet, or lost with its disk.
    }
  }
  return [];
}

/** The second one lies with the identity key, apart from the data: the first of several masters has nobody else in its configuration. */
function copiesOf({ dataDir, identityKeyFile, name }: MasterConfig): string[] {
  const beside = identityKeyFile === undefined ? [] : [join(dirname(identityKeyFile), `${name}.${fileName}`)];
  return [join(dataDir, fileName), ...beside];
}

/** gRPC addresses of the other masters, from the copy and the configuration. */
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
    logger.warn({ reason: (error as Error).message }, 'the copy of the list of members could not be written');
  }
}
