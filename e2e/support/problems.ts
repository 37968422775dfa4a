/** Follows one problem through the four places that show the cluster's list of problems. */
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';

export interface WatchedProblem {
  readonly kind: string;
  /** A part of the problem's message. */
  readonly text: string;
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
    const [status, doctor] = await Promise.all([cluster.must('status'), cluster.trimast('doctor')]);
    return { status: status.includes(text), doctor: doctor.stdout.includes(text) };
  };
  await expect.poll(commands, patience).toEqual({ status: isShown, doctor: isShown });
}
