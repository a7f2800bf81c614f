# Settings that the official image takes from environment variables, which this one ignores.
discovery.type: single-node
network.host: 0.0.0.0
xpack.security.enabled: false
# Otherwise it refuses to write on a machine whose disk is nearly full, however little is written.
cluster.routing.allocation.disk.threshold_enabled: false
# For the snapshots of docs/operations.md.
path.repo: /tmp/backup
