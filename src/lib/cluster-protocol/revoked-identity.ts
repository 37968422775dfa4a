/** Certificates with this common name that were issued until `cutoffMs` are refused. */
export interface RevokedIdentity {
  readonly name: string;
  readonly cutoffMs: number;
}

/** A master's current list. */
export interface RevocationSource {
  /** The same array until something changes. */
  current(): readonly RevokedIdentity[];
  onChange(listener: () => void): void;
}
