/** JSON below `/trimast/users` and `/trimast/nodes` on the API's port, for administrators. */

export const usersPath = '/trimast/users';
/** DELETE /trimast/nodes/NAME?force=true: revokes the node and deletes its Node object. */
export const nodesPath = '/trimast/nodes';

export interface UserGrant {
  readonly name: string;
  /** A ClusterRole. */
  readonly role: string;
  /** Empty: the whole cluster. */
  readonly namespaces: readonly string[];
  readonly groups: readonly string[];
}

/** POST /trimast/users */
export interface UserRequest extends UserGrant {
  readonly lifeMs: number;
  /** Replaces a user who is still active, and revokes the earlier certificate. */
  readonly force: boolean;
  readonly publicKey: string;
  /** Base64, for the purpose {@link userKeyPurpose}. */
  readonly proof: string;
}

export interface UserAnswer {
  /** PEM. */
  readonly certificate: string;
  readonly authorities: string;
  readonly expiresMs: number;
}

/** GET /trimast/users answers `{users}`. DELETE /trimast/users/NAME?force=true revokes one. */
export interface UserDescription extends Partial<UserGrant> {
  readonly name: string;
  readonly status: 'Active' | 'Expired' | 'Revoked' | 'CAReplaced';
  /** Absent, like the role, for a name that was revoked without having been added. */
  readonly expiresMs?: number;
}

export function userKeyPurpose(name: string): string {
  return `add user ${name}`;
}
