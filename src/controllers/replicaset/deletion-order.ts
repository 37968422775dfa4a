/** @deprecated A released import path. Use src/controllers/workloads/deletion-order.ts. */
export * from '../workloads/deletion-order.ts';
