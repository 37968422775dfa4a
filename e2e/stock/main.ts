/**
 * Starts a local cluster with stock Kubernetes components, or stops it and deletes its data.
 *
 *   node e2e/stock/main.ts up DIR --bin FOLDER [--images FOLDER] [--nodes 2] [--masters 1]
 *   node e2e/stock/main.ts down DIR
 */
import { parseArgs } from 'node:util';
import { StockCluster } from './stock-cluster.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    bin: { type: 'string', default: process.env.TRIMAST_STOCK_BIN ?? '' },
    images: { type: 'string' },
    nodes: { type: 'string', default: '2' },
    masters: { type: 'string', default: '1' },
  },
});
const [command, dir] = positionals;
if (!dir || (command !== 'up' && command !== 'down') || (command === 'up' && values.bin === '')) {
  console.error(
    'usage: node e2e/stock/main.ts up DIR --bin FOLDER [--images FOLDER] [--nodes 2] [--masters 1] | down DIR',
  );
  process.exit(2);
}
const stock = new StockCluster(dir);
if (command === 'up') {
  const { bin, images } = values;
  await stock.up({ bin, images, nodes: Number(values.nodes), masters: Number(values.masters) });
  console.log(`export KUBECONFIG=${stock.cluster.kubeconfig}`);
} else {
  await stock.down();
  await stock.cluster.must('down', '--purge');
}
