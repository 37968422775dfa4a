/** The add-ons that come with Trimast. */
import type { BuiltInAddon } from '../types.ts';
import { certificates } from './certificates.ts';
import { helm } from './helm.ts';
import { ingress } from './ingress.ts';

export const builtInAddons: readonly BuiltInAddon[] = [ingress, certificates, helm];
