# Three nodes on one machine, in a network of their own: docker compose up --detach
x-node: &node
  image: dle
  restart: unless-stopped
  # Enough to transfer leadership, to end requests and to close the data.
  stop_grace_period: 30s
  healthcheck:
    test:
      [
        CMD,
        node,
        -e,
        "fetch('http://127.0.0.1:9101/livez').then((r) => process.exit(+!r.ok), () => process.exit(1))",
      ]
    interval: 10s
    timeout: 3s
    start_period: 60s

x-settings: &settings
  DLE_PEERS: node1:9001,node2:9001,node3:9001
  # Only containers of this network reach the nodes, and this machine the published ports.
  DLE_INSECURE: "true"

services:
  node1:
    <<: *node
    # For all nodes: Docker cannot build one image for several services at the same time.
    build: .
    environment: { <<: *settings, DLE_ID: 1, DLE_ADVERTISE: "node1:9001" }
    volumes: ["data1:/data"]
    ports: ["127.0.0.1:9001:9001"]
  node2:
    <<: *node
    environment: { <<: *settings, DLE_ID: 2, DLE_ADVERTISE: "node2:9001" }
    volumes: ["data2:/data"]
  node3:
    <<: *node
    environment: { <<: *settings, DLE_ID: 3, DLE_ADVERTISE: "node3:9001" }
    volumes: ["data3:/data"]
  # One address for Redis clients: redis:6380 in this network, 127.0.0.1:6379 on this machine.
  redis:
    image: haproxy:3.0-alpine
    restart: unless-stopped
    depends_on: [node1, node2, node3]
    environment: { DLE_BIND: "0.0.0.0" }
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:6379:6380"]
  backup:
    image: dle
    restart: unless-stopped
    depends_on: [node1]
    entrypoint: [dle, backup, /data, --every, 1d, --keep, 14d, --verify, --quiet]
    environment: { DLE_ENDPOINTS: "node1:9001,node2:9001,node3:9001" }
    volumes: ["backups:/data"]

volumes:
  backups:
  data1:
  data2:
  data3:
