job: yaml
tables:
  numbers:
    columns: {k: BIGINT, n: BIGINT, ts: "TIMESTAMP(3)"}
    watermark: {column: ts, delay: 0 ms}
    with: {connector: filesystem, path: "${var:folder}/in", format: csv, source.monitor-interval: 100 ms}
  totals:
    columns: {total: BIGINT}
    with: {connector: filesystem, path: "${var:folder}/yaml", format: json}
pipeline:
  - {id: read, source: numbers}
  - {id: sum, input: read, key_by: [k], window: {hop: {size: 10 s, slide: 1 s}}, aggregate: {total: "SUM(n)"}}
  - {id: total, input: sum, project: [total]}
  - {id: write, input: total, sink: totals}
