/**
 * `trimast ui`: opens the dashboard in a browser, or prints its URL. A one-time code in the URL, valid for a minute,
 * signs the browser in with this command's identity.
 */
import { HttpsTransport } from '../../client/https-transport.ts';
import { proxyAddress } from '../../client/proxy-agent.ts';
import { dashboardPath } from '../dashboard/address.ts';
import { openBrowser } from '../dashboard/open-browser.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';

export async function ui(options: ClusterOptions & { readonly open?: boolean }): Promise<void> {
  const access = await reachCluster(options).api();
  const transport = new HttpsTransport(access);
  let code: string;
  try {
    const answer = await transport.send({ method: 'POST', path: `${dashboardPath}codes`, timeoutMs: 10_000 });
    ({ code } = JSON.parse(answer.toString()));
  } finally {
    transport.close();
  }
  // The code is in the URL fragment, which browsers do not send in requests, so it stays out of access logs.
  const address = `${access.server}${dashboardPath}#code=${code}`;
  // Without the proxy, the same address might be another server, which would get the code.
  if (access.proxyUrl)
    process.stderr.write(`warning: use a browser that connects through the proxy ${proxyAddress(access.proxyUrl)}\n`);
  else if (options.open !== false && (await openBrowser(address))) {
    process.stdout.write(`The dashboard opens in your browser: ${access.server}${dashboardPath}\n`);
    return;
  }
  process.stdout.write(`${address}\n`);
  process.stderr.write('Open this address within a minute; it signs you in once.\n');
}
