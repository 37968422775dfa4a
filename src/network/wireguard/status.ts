/** The encryption status that an agent reports to `trimast doctor`. It holds no secrets. */
export interface EncryptionStatus {
  readonly isOn: boolean;
  /** Why this node's device does not work. */
  readonly error?: string | undefined;
  /** Why pod traffic to other nodes is dropped, one line per problem. */
  readonly problems: readonly string[];
}
