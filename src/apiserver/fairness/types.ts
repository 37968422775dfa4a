/** Re-exports the flow control API types under the names used in this directory. */
export type {
  FlowSchema,
  NonResourcePolicyRule,
  PriorityLevelConfiguration,
  ResourcePolicyRule,
  Subject as FlowcontrolV1Subject,
} from '../../api/generated/types/flowcontrol-v1.ts';
