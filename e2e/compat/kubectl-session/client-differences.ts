/** The kubectl version that made the recording. */
export const recordedVersion = '1.35';

/**
 * The kubectl versions that can replay the recording, each with the commands whose output differs because of the
 * client itself. Those commands run, but their output is not compared.
 */
export const clientDifferences: Readonly<Record<string, readonly string[]>> = {
  [recordedVersion]: [],
  '1.34': [
    // This version words the error differently.
    'kubectl scale deployment none --replicas=1',
    // kubectl prints its own version.
    "kubectl version | sed 's/+trimast//'",
    // This version lacks --as-user-extra.
    'kubectl --as=ann --as-group=team --as-uid=7 --as-user-extra=k=v auth whoami',
    // This version capitalizes "URLs" differently.
    'kubectl describe flowschema global-default',
    // This version still lists the tokens of a service account.
    'kubectl describe serviceaccount default',
    // This version lacks the kyaml format.
    'kubectl get pods -o nothing',
  ],
};
