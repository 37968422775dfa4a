/** Every bound and interval of the dispatcher, in one place. */

/** What agents are told at Welcome. A node is judged dead after several of these. */
export const heartbeatIntervalMs = 2_000;
/** The longest interval that a large cluster allows (`pace.ts`). */
export const maxHeartbeatIntervalMs = 20_000;
/** A node is heard while its last sign of life is not older than this: one heartbeat may be lost. */
export const heardWithinMs = 2 * heartbeatIntervalMs;
/** One Assignments message holds at most this many changes and, unless a single object is larger, this many bytes. */
export const maxChunkChanges = 100;
export const maxChunkBytes = 256 * 1024;
/** While this master is still taking in changes, those of a node wait so long for others to go with them. */
export const gatherMs = 250;
/** Things that changed while a stream did not take any more; past this the stream is closed and the agent resumes. */
export const maxPendingItems = 20_000;
/** A stream that takes nothing for this long is closed. */
export const stalledStreamMs = 30_000;
/** How long a new session may take until its Hello. */
export const helloTimeoutMs = 10_000;
/** Changes remembered per node, for agents that resume. */
export const maxTouchedPerNode = 1_000;
/** Nodes, present and past, whose changes are remembered. */
export const maxTouchedLogs = 20_000;
/** The certificates of one clusterTrustBundle source. They are sent in one message, which an agent limits to 64 MiB. */
export const maxTrustAnchorBytes = 8 * 1024 * 1024;
/** Answers to clusterTrustBundle sources that are kept encoded. */
export const maxCachedTrustQueries = 100;
/** The newest PodCertificateRequests of a pod that its node is sent. It reads older ones through the API. */
export const maxRequestsPerPod = 64;
/** Sessions at a time: more than the 5,000 nodes that a cluster is made for, so that reconnects have room. */
export const maxSessions = 12_000;
/** A busy master asks agents to keep back for so long what can wait. */
export const busyRestMs = 3_000;
/** A busy master writes the statuses of all its agents together, so often: they share rounds of consensus. */
export const busyPaceMs = 100;
/** A master is overloaded if its event loop was at least this busy in one of its last samples. */
export const overloadedShare = 0.8;
export const overloadSamples = 5;
export const overloadSampleMs = 1_000;
/** What the start of a session counts for in the turn queue, in objects. */
export const sessionStartCost = 8;
/** With more pods than this, a new session waits for a bookmark of their watch instead of reading them all. */
export const maxCatchUpPods = 1_000;
/** Updates in one batch of statuses. */
export const maxBatchUpdates = 5_000;
/**
 * How far a master may be behind in what it tells agents of its progress. It is from there that they resume elsewhere, and a master that was restarted knows
 * nothing of what was before.
 */
export const bookmarkIntervalMs = 500;
/** How often a quiet session is told how far it is up to date. */
export const progressIntervalMs = 10_000;
/** As the kubelet does: Leases are renewed this often, and hold four times as long. */
export const leaseRenewIntervalMs = 10_000;
export const leaseDurationSeconds = 40;
/** A master that cannot read linearizably for this long sends its agents away. */
export const isolationMs = 6_000;
/** The same for a busy master: its reads may be merely slow, and its agents would add to the load of the others. */
export const busyIsolationMs = 3 * isolationMs;
/** How often it tries to read. */
export const isolationProbeMs = 1_000;
/** Delay before a write that failed for now is tried again: doubled from the first to the last. */
export const retryBaseMs = 50;
export const retryMaxMs = 5_000;
/** How long another master may take to say whom it saw. */
export const peerTimeoutMs = 1_000;
/** Nodes in one question to another master. */
export const maxLastSeenNodes = 20_000;
/** Changes of the network remembered for agents that resume: about as many as 5,000 Services with 50,000 endpoints and their pods have objects. */
export const maxTouchedNetwork = 100_000;
/** How long a new network stream waits until this master has read what the others have committed. */
export const networkReadMs = 5_000;
/** How often a master looks for nodes that their neighbours do not reach, and how long it waits for an answer. */
export const suspicionProbeMs = 300;
/** What a node said of its neighbours counts this long: two heartbeats, and some. */
export const reportLifeMs = 2 * heartbeatIntervalMs + 1_000;
/** Nodes that are doubted at a time. */
export const maxDoubts = 1_000;
