/** The version of kubectl with which the answers were recorded. */
export const recordedVersion = '1.35';

/**
 * The kubectl versions that can replay the recording, each with the commands whose output differs because of the
 * client itself. Those commands run, but their output is not compared.
 */
export const clientDifferences: Readonly<Record<string, readonly string[]>> = {
  [recordedVersion]: [],
  '1.34': [
    // It words the error differently.
    'kubectl scale deployment none --replicas=1',
    // It prints its own version.
    "kubectl version | sed 's/+trimast//'",
    // It lacks this flag.
    'kubectl --as=ann --as-group=team --as-uid=7 --as-user-extra=k=v auth whoami',
    // It capitalizes "URLs" differently.
    'kubectl describe flowschema global-default',
    // It still lists the tokens of a service account.
    'kubectl describe serviceaccount default',
    // It lacks the kyaml format.
    'kubectl get pods -o nothing',
  ],
};
