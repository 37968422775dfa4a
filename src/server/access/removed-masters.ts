/**
 * Revokes a master's certificate on removal. The certificate is then refused until a master of that name is admitted
 * again.
 */
import type { Revocations } from '../../apiserver/authentication/revocations.ts';
import { identities } from '../../apiserver/types.ts';
import type { Logger } from '../../lib/logger.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import type { MemberRegistry } from '../cluster/member-registry.ts';

type Directory = Pick<MemberDirectory, 'list'>;

/**
 * Whether a master of this name is a member, may be a member that has no name yet, or was added or announced after
 * `revision`. Implements `RevocationsOptions.isMaster`.
 */
export function isAdmittedMaster(
  directory: Directory,
  registry: Pick<MemberRegistry, 'hasSince'>,
  name: string,
  revision: number,
): boolean {
  // A member added with `etcdctl member add` has no name until it starts.
  return (
    directory.list().some((member) => member.name === name || member.name === '') || registry.hasSince(name, revision)
  );
}

/**
 * Revokes a master's certificate. Call it before removing the master: the revocation has no effect while the master is
 * a member, and a master that removes itself cannot write afterwards. A failure is only logged, because the cluster may
 * need the removal in order to recover. `registry` names the masters that have not finished joining.
 */
export async function revokeMaster(
  revocations: Pick<Revocations, 'revoke'>,
  directory: Directory,
  id: number,
  logger: Pick<Logger, 'error'>,
  registry?: Pick<MemberRegistry, 'get'>,
): Promise<void> {
  const members = directory.list();
  const registered = registry?.get(id)?.name;
  // An attempt to replace a member has that member's name, and giving it up must not affect the member.
  const joining = members.some((member) => member.name === registered) ? undefined : registered;
  const name = members.find((member) => member.id === id)?.name ?? joining;
  if (!name) return;
  await revocations.revoke(identities.masterUserPrefix + name).catch(({ message: reason }: Error) => {
    logger.error(
      { master: name, reason },
      "cannot revoke the master's certificate; if the master's removal succeeds, rotate the CA",
    );
  });
}
