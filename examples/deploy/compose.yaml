name: shop
services:
  shop:
    build:
      context: ../..
      dockerfile: examples/deploy/Dockerfile
    deploy:
      replicas: 3
    environment:
      CLUSTER_GOSSIP_CLUSTER: shop
      CLUSTER_GOSSIP_BIND: ":4711"
      # Docker's DNS resolves a service name to all of its containers.
      CLUSTER_GOSSIP_REGISTRY: shop
      # Its records have a TTL of 600 s, but nothing caches them.
      CLUSTER_GOSSIP_REGISTRY_TTL: 1s
      CLUSTER_GOSSIP_SECRET_FILE: /run/secrets/secret
      CLUSTER_GOSSIP_STATE_DIR: /var/lib/shop
      CLUSTER_GOSSIP_LOG_LEVEL: info
    secrets: [secret]
    volumes: ["state:/var/lib/shop"]
    healthcheck:
      test:
        - CMD
        - python3
        - -c
        - import urllib.request as r; r.urlopen("http://127.0.0.1:8080/ready")
      interval: 5s
      start_period: 30s
    stop_grace_period: 40s
    restart: unless-stopped
    read_only: true
secrets:
  secret:
    file: secrets/secret
volumes:
  state:
