/** `trimast master --config F`: runs one control-plane replica in the foreground. */

import { checkNextStart } from '../../lib/config/check-next-start.ts';
import { refuseEmptyFiles } from '../../lib/fs/empty-file.ts';
import { useSmallPools } from '../../lib/runtime-tuning/buffer-pool.ts';
import { checkMasterConfig } from '../../server/check-config.ts';
import { disableProblem } from '../../server/disable.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { runMaster } from '../../server/main.ts';
import { nativePartProblem } from '../../server/native-part.ts';
import { tidyUpAfterStart } from '../after-start.ts';
import { CliError } from '../cli-error.ts';
import { warnOfUnknownField } from '../config-file.ts';
import { prepareDashboard } from '../dashboard/ensure-pages.ts';
import { loadLateParts } from '../host/late-parts.ts';

/** `disable` adds to the configuration's list of disabled parts. */
export async function master(options: { config: string; disable?: readonly string[] }): Promise<void> {
  const missing = nativePartProblem();
  if (missing !== undefined) throw new CliError(missing);
  useSmallPools();
  tidyUpAfterStart();
  loadLateParts(async () => {
    await import('../../lib/tls/explain-connection.ts');
    await import('../../pki/certificate-request.ts');
    await import('../../pki/cross-sign.ts');
    await import('../../node-agent/streaming/routes.ts');
    await import('../../pki/service-account-key.ts');
    (await import('../../api/codec/protobuf/messages.ts')).findMessage('');
  });
  refuseEmptyFiles([options.config]);
  const config = loadMasterConfig(options.config, warnOfUnknownField);
  refuseEmptyFiles([config.serviceAccountKeyFile, config.tls.caFile]);
  const problem = disableProblem(options.disable ?? []);
  if (problem !== undefined) throw new CliError(`--disable ${problem}`, { exitCode: 2 });
  await prepareDashboard();
  await runMaster({ ...config, disable: [...(config.disable ?? []), ...(options.disable ?? [])] }, () =>
    checkNextStart(options.config, () => checkMasterConfig(options.config)),
  );
}
