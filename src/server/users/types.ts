/** The JSON requests and responses of `/trimast/users` and `/trimast/nodes` on the API port, for administrators. */

export const usersPath = '/trimast/users';
/**
 * `DELETE /trimast/nodes/NAME` revokes the node and deletes its Node object. `?force=true` is needed if the node is
 * Ready or its object is gone.
 */
export const nodesPath = '/trimast/nodes';

export interface UserGrant {
  readonly name: string;
  /** The name of a ClusterRole. */
  readonly role: string;
  /** The namespaces in which the role applies. Empty means the whole cluster. */
  readonly namespaces: readonly string[];
  readonly groups: readonly string[];
}

/** The request of `POST /trimast/users`. */
export interface UserRequest extends UserGrant {
  readonly lifeMs: number;
  /** Replaces a user who is still active, and revokes the earlier certificate. */
  readonly force: boolean;
  readonly publicKey: string;
  /** The base64 proof that the caller holds the private key, bound to {@link userKeyPurpose}. */
  readonly proof: string;
}

export interface UserAnswer {
  /** The user's certificate in PEM format. */
  readonly certificate: string;
  readonly authorities: string;
  readonly expiresMs: number;
}

/**
 * `GET /trimast/users` returns these as `{users}`. `DELETE /trimast/users/NAME` revokes a user, and needs `?force=true`
 * for a name that was never added.
 */
export interface UserDescription extends Partial<UserGrant> {
  readonly name: string;
  readonly status: 'Active' | 'Expired' | 'Revoked' | 'CAReplaced';
  /** Absent, like the role, for a name that was revoked without having been added. */
  readonly expiresMs?: number;
}

export function userKeyPurpose(name: string): string {
  return `add user ${name}`;
}
