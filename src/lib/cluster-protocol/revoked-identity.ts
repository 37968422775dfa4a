/** Certificates with this common name that were issued at or before `cutoffMs` are refused. */
export interface RevokedIdentity {
  readonly name: string;
  readonly cutoffMs: number;
}

/** Provides a master's current list of revoked identities. */
export interface RevocationSource {
  /** Returns the same array instance until the list changes. */
  current(): readonly RevokedIdentity[];
  onChange(listener: () => void): void;
}
