// Writes metrics in the text format of Prometheus.
import { METRICS, type MetricName } from './metric-list.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4';

export type Labels = Readonly<Record<string, string>>;
export type Value = number | boolean;
export type Sample = readonly [value: Value, labels?: Labels, suffix?: string];

/** Adds a metric with one value, or with samples. Without samples it is left out. */
export type AddMetric = (metric: MetricName, value: Value | readonly Sample[]) => void;

/**
 * Returns a builder for Prometheus' text format: `add` appends a metric, labelled with this cluster and host, and
 * `text` returns the whole page.
 */
export function createMetricsText(cluster: string, host: string) {
  const lines: string[] = [];
  const add: AddMetric = (metric, value) => {
    const { type, help } = METRICS[metric];
    const name = `koi_${metric}`;
    const samples: readonly Sample[] = typeof value === 'object' ? value : [[value]];
    if (samples.length > 0) lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    for (const [own, labels = {}, suffix = ''] of samples) {
      lines.push(`${name}${suffix}${labelsText({ cluster, host, ...labels })} ${Number(own)}`);
    }
  };
  return { add, text: () => `${lines.join('\n')}\n` };
}

function labelsText(labels: Labels): string {
  const escaped = (value: string) =>
    value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return `{${pairs.join(',')}}`;
}
