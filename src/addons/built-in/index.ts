/** The add-ons that come with Trimast. */
import type { BuiltInAddon } from '../types.ts';
import { ingress } from './ingress.ts';

export const builtInAddons: readonly BuiltInAddon[] = [ingress];
