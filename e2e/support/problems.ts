/** Follows one problem through the four places that show the cluster's list of problems. */
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';

export interface WatchedProblem {
  readonly kind: string;
  /** A part of the problem's message. */
  readonly text: string;
}

/** Returns the overview's rows, without those that a busy host causes: a slow disk, or a check that timed out. */
export function problemRows(page: Page): Locator {
  const causedByLoad = /Check the disk, the network and the log of|could not be checked: no response in/;
  return page.locator('.troubles > li').filter({ hasNotText: causedByLoad });
}

/** Waits until the metric, the dashboard's overview in `page`, `status` and `doctor` all show the problem, or none. */
export async function expectProblem(
  cluster: Cluster,
  page: Page,
  { kind, text }: WatchedProblem,
  isShown: boolean,
): Promise<void> {
  const patience = { timeout: 120_000, interval: 500 };
  const series = new RegExp(`^trimast_problems\\{kind="${kind}",.*\\} (\\d+)$`, 'm');
  const count = async () => Number(series.exec(await cluster.kubectl('get --raw /metrics'))![1]);
  await expect.poll(async () => (await count()) > 0, patience).toBe(isShown);
  const rows = page.locator('.troubles > li').filter({ hasText: text });
  await expect.poll(async () => (await rows.count()) > 0, patience).toBe(isShown);
  const commands = async () => {
    const [status, doctor] = await Promise.all([cluster.trimast('status'), cluster.trimast('doctor')]);
    expect(status.code).toBe(0);
    return { status: `${status.stdout}${status.stderr}`.includes(text), doctor: doctor.stdout.includes(text) };
  };
  await expect.poll(commands, patience).toEqual({ status: isShown, doctor: isShown });
}
