/**
 * Applies the gate (revocation, access rules and audit) to the etcd port. The caller is identified once per connection,
 * so a call has no extra cost unless it is for administrators or audit is on. The audit log records the decision, not
 * the call's result or keys.
 */
import { ApiError } from '../../api/status.ts';
import { endTrail, type Gate } from '../../apiserver/gate/index.ts';
import { type AccessRule, requireRule } from '../../apiserver/gate/rules.ts';
import { identities } from '../../apiserver/types.ts';
import type { EtcdEntrance } from '../../grpc-api/etcd/index.ts';
import { type Call, grpcStatus } from '../../lib/lean-grpc/index.ts';
import { userOf } from './grpc-entrance.ts';

const forAdministrators = /^\/etcdserverpb\.Cluster\/Member(Add|Remove|Update|Promote)$/;
const forClients =
  /^\/(etcdserverpb\.(KV|Watch|Lease|Maintenance|Auth)\/|etcdserverpb\.Cluster\/MemberList$|v3(lock|election)pb\.|trimast\.kv\.v1\.|grpc\.health\.v1\.)/;

export function etcdRule(path: string): AccessRule | undefined {
  if (forAdministrators.test(path)) return 'administrator';
  return forClients.test(path) ? 'etcd-client' : undefined;
}

export function etcdEntrance(gate: Gate): EtcdEntrance {
  const passes = (call: Call, path: string, rule: AccessRule | undefined): boolean => {
    const { commonName, organizations, address } = call.peer;
    const user = { name: commonName, groups: [...organizations, identities.authenticatedGroup] };
    const trail = gate.audit({ user, info: { kind: 'other', verb: 'post', path }, source: address });
    try {
      requireRule(user, rule, path);
    } catch (error) {
      endTrail(trail, error as Error);
      call.fail(grpcStatus.permissionDenied, `etcdserver: permission denied: ${(error as Error).message}`);
      return false;
    }
    endTrail(trail, 200);
    return true;
  };
  return {
    screen(socket) {
      const user = userOf(socket);
      if (!user) return undefined;
      try {
        gate.admit(user, socket);
        requireRule(user, 'etcd-client', '/etcd');
        return undefined;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const info = { kind: 'other', verb: 'connect', path: '/etcd' } as const;
        endTrail(gate.audit({ user, info, source: socket.remoteAddress }), error);
        // Refuses only revoked or expired certificates here. The etcd server itself refuses certificates of other
        // organizations, with etcd's error text.
        return error.reason === 'Unauthorized' ? error.message : undefined;
      }
    },
    guard(path, method) {
      const rule = etcdRule(path);
      if (rule === 'etcd-client' && !gate.auditor) return method;
      return method.kind === 'stream'
        ? { kind: method.kind, handle: (call) => (passes(call, path, rule) ? method.handle(call) : undefined) }
        : {
            kind: method.kind,
            handle: (request, call) => (passes(call, path, rule) ? method.handle(request, call) : undefined),
          };
    },
  };
}
