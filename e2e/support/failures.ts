/** Whether anything in this test file has failed. If so, the directories of its clusters are kept. */
let failed = false;

export function noteFailure(): void {
  failed = true;
}

export function hasFailed(): boolean {
  return failed;
}
