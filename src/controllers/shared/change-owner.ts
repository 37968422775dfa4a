/** @deprecated A released import path. Use src/controllers/runtime/change-owner.ts. */
export * from '../runtime/change-owner.ts';
