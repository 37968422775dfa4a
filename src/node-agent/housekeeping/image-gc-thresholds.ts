/** Image garbage collection starts when the image disk is `highPercent` full, and stops at `lowPercent`. */
export const defaultImageGcThresholds = { highPercent: 85, lowPercent: 80 } as const;
