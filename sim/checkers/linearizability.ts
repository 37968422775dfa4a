/** The checker is in src/lib, because `trimast chaos run` also uses it for histories of real processes. */
export {
  type Compare,
  checkLinearizability,
  describe,
  type Input,
  keysOf,
  type LinearizabilityOptions,
  type Operation,
  type Output,
  type Step,
  type TransactionInput,
  type Value,
  type Verdict,
} from '../../src/lib/linearizability/check.ts';
