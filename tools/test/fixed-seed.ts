/** Gives property tests the same inputs in every run. Set TRIMAST_SEED to explore others. */
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.TRIMAST_SEED ?? 1) });
