# Settings for elasticsearch.yml or opensearch.yml, the same on all three machines. See docs/deploy.md.
cluster.name: gostore
network.host: ${HOSTNAME}
discovery.seed_hosts: [host1, host2, host3]
# Remove this line once the cluster has formed, or nodes that have lost their data may form a second one.
cluster.initial_master_nodes: [host1, host2, host3]

# Give up a silent node after about five seconds. With the defaults, writes wait 30 s for it.
cluster.fault_detection.leader_check.timeout: 2s
cluster.fault_detection.leader_check.retry_count: 2
cluster.fault_detection.follower_check.timeout: 2s
cluster.fault_detection.follower_check.retry_count: 2
transport.connect_timeout: 2s
# Otherwise a new master waits another 30 s for the old one.
cluster.publish.timeout: 3s
