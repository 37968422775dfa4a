/** @deprecated A released import path. Use src/controllers/runtime/context.ts. */
export type { ReleasedContext as ControllerContext } from '../runtime/released-classes.ts';
