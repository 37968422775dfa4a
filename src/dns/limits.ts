/** The limits and TTLs of the cluster DNS. */

/** The TTL of cluster records and of negative responses, as in CoreDNS. */
export const clusterTtlSeconds = 5;
/**
 * The maximum UDP response sizes. With EDNS, the limit avoids fragmentation (DNS Flag Day 2020). Without EDNS, it is
 * the limit of RFC 1035.
 */
export const maxUdpBytes = 1_232;
export const plainUdpBytes = 512;
/** The maximum query size, enough for a 255-byte name and EDNS options. Longer queries are dropped. */
export const maxQueryBytes = 1_024;
export const maxTcpBytes = 65_535;
/**
 * The maximum number of address records in a response for a cluster name, about as many as fit into a TCP message. An
 * SRV response stops adding endpoints once it reaches this number.
 */
export const maxAnswers = 1_000;
/** The maximum length of a CNAME chain within the cluster. */
export const maxAliases = 8;
/**
 * The maximum number of cached, encoded responses for cluster names. The cache is cleared on any change other than to
 * pods.
 */
export const maxReadyAnswers = 4_096;

export const tcp = {
  maxConnections: 256,
  /** Keeps one client from using up all connections. */
  maxConnectionsPerClient: 32,
  idleMs: 10_000,
  /** The maximum number of in-flight queries per connection. At this limit the server stops reading from it. */
  maxPending: 16,
} as const;

export const forward = {
  /**
   * The maximum number of in-flight upstream queries. A client query that would need another one gets SERVFAIL
   * immediately.
   */
  maxPending: 1_000,
  /**
   * The timeout of one attempt, and the number of attempts. Together they stay below the 5 s after which clients give
   * up.
   */
  attemptMs: 1_500,
  maxAttempts: 3,
  /** The limits of the LRU response cache. */
  maxCached: 10_000,
  maxCachedBytes: 16 * 1024 * 1024,
  /** Caps on the cache lifetime, regardless of the TTL in the response. */
  maxTtlSeconds: 3_600,
  maxNegativeTtlSeconds: 60,
} as const;
