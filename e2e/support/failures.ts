/**
 * Whether a test, or a `Cluster.must` call, has failed in this test file. If so, the directories of its clusters are
 * kept.
 */
let failed = false;

export function noteFailure(): void {
  failed = true;
}

export function hasFailed(): boolean {
  return failed;
}
