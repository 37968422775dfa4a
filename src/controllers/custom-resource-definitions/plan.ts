/**
 * Re-exports the naming rules of CustomResourceDefinitions. They are defined with the kind, because the code that
 * creates definitions at first start also needs them.
 */
export { planNames, withCondition } from '../../api/kinds/custom-resource-definition/plan-names.ts';
export { cleanupFinalizer } from '../../api/kinds/custom-resource-definition/strategy.ts';
