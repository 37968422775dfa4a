/** The limits and intervals of the dispatcher. */

/** The default heartbeat interval. Large clusters use a longer one (`pace.ts`). */
export const heartbeatIntervalMs = 2_000;
/** The longest heartbeat interval that agents use in a large cluster (`pace.ts`). */
export const maxHeartbeatIntervalMs = 20_000;
/** A node counts as recently heard if its age (`LastSeen.ageMs`) is at most this: two default heartbeat intervals. */
export const heardWithinMs = 2 * heartbeatIntervalMs;
/**
 * One Assignments message holds at most `maxChunkChanges` changes. Its objects total at most `maxChunkBytes`, unless a
 * single object is larger.
 */
export const maxChunkChanges = 100;
export const maxChunkBytes = 256 * 1024;
/** While this master has a backlog of changes, it waits up to this long to batch a node's changes into one message. */
export const gatherMs = 250;
/**
 * The maximum number of items waiting to be sent on one stream. Beyond it, the stream is closed and the agent
 * reconnects.
 */
export const maxPendingItems = 20_000;
/** A stream that accepts no data for this long is closed. */
export const stalledStreamMs = 30_000;
/** How long a new session may take to send its Hello. */
export const helloTimeoutMs = 10_000;
/** The maximum number of changed items remembered per node, for agents that resume. */
export const maxTouchedPerNode = 1_000;
/** The maximum number of nodes, including deleted ones, whose changes are remembered. */
export const maxTouchedLogs = 20_000;
/**
 * The maximum size of the certificates of one clusterTrustBundle source. They are sent in one message, which an agent
 * limits to 64 MiB.
 */
export const maxTrustAnchorBytes = 8 * 1024 * 1024;
/** The maximum number of cached, encoded results for clusterTrustBundle sources. */
export const maxCachedTrustQueries = 100;
/**
 * How many of a pod's newest PodCertificateRequests are sent to its node. The node reads older ones through the API.
 */
export const maxRequestsPerPod = 64;
/**
 * The maximum number of sessions on one master, and also of its network streams. It exceeds the supported 5,000 nodes
 * to allow for reconnects.
 */
export const maxSessions = 12_000;
/** How long a busy master asks agents to delay updates that are not urgent. */
export const busyRestMs = 3_000;
/**
 * The interval at which a busy master writes the statuses of all its agents together, so that they share Raft rounds.
 */
export const busyPaceMs = 100;
/**
 * A master is overloaded if its event loop utilization reached `overloadedShare` in one of the last `overloadSamples`
 * samples.
 */
export const overloadedShare = 0.8;
export const overloadSamples = 5;
export const overloadSampleMs = 1_000;
/** The cost of starting a session, in objects, for the queue that divides the master's work among event loop turns. */
export const sessionStartCost = 8;
/**
 * With more pods than this, a new session waits for the pod watch to reach the store's revision, usually at its next
 * bookmark, instead of reading all pods.
 */
export const maxCatchUpPods = 1_000;
/** The maximum number of updates in one batch of statuses. */
export const maxBatchUpdates = 5_000;
/**
 * The interval between watch bookmarks, which bounds how far the revision sent to agents may lag. Agents resume from
 * that revision, and a restarted master has no record of earlier changes.
 */
export const bookmarkIntervalMs = 500;
/** How often an idle session is sent the current revision. Large clusters use a longer interval (`pace.ts`). */
export const progressIntervalMs = 10_000;
/**
 * As with the kubelet, Leases are renewed at this interval and last four times as long. Large clusters use a longer
 * interval (`pace.ts`).
 */
export const leaseRenewIntervalMs = 10_000;
export const leaseDurationSeconds = 40;
/**
 * When the dispatcher probes the quorum itself, a master that is not busy and cannot read linearizably for this long
 * disconnects its agents.
 */
export const isolationMs = 6_000;
/**
 * The isolation timeout of a busy master. Its reads may be merely slow, and its agents would add to the load of the
 * others.
 */
export const busyIsolationMs = 3 * isolationMs;
/** The interval between the reads that probe for isolation. */
export const isolationProbeMs = 1_000;
/** The backoff after a transient write failure, which doubles from `retryBaseMs` up to `retryMaxMs`. */
export const retryBaseMs = 50;
export const retryMaxMs = 5_000;
/** The timeout of a LastSeen query to another master. */
export const peerTimeoutMs = 1_000;
/** The maximum number of nodes in one LastSeen query. */
export const maxLastSeenNodes = 20_000;
/**
 * The number of network changes remembered for resuming agents: roughly the object count of 5,000 Services with 50,000
 * endpoints and their pods.
 */
export const maxTouchedNetwork = 100_000;
/** The timeout of the linearizable read that a new network stream starts with. */
export const networkReadMs = 5_000;
/** How often a master probes nodes that their neighbors cannot reach, and the timeout of each probe. */
export const suspicionProbeMs = 300;
/**
 * How long a node's report about its neighbors or its own link is valid: slightly more than two default heartbeat
 * intervals.
 */
export const reportLifeMs = 2 * heartbeatIntervalMs + 1_000;
/** The maximum number of nodes that are tracked as possibly unreachable at a time. */
export const maxDoubts = 1_000;
