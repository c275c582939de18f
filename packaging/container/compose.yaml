# Three datacenters and a gateway on one machine. docs/guides/containers.md explains how to use this file.
name: assent

x-assent: &assent
  image: ${ASSENT_IMAGE:-assent}
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# A datacenter runs a coordinator and a participant. At its first start, it waits for its token.
x-datacenter: &datacenter
  <<: *assent
  restart: unless-stopped
  healthcheck:
    test: [CMD, assent, health]
    interval: 5s
    timeout: 10s
    start_period: 1m

x-admin: &admin
  <<: *assent
  environment:
    ASSENT_CREDENTIALS: /var/lib/assent/admin.credentials

services:
  dc1:
    <<: *datacenter
    environment:
      ASSENT_ADDRESS: dc1
      ASSENT_TOKEN_FILE: /tokens/dc1.token
      ASSENT_LOG_LEVEL: ${ASSENT_LOG_LEVEL:-info}
    volumes: ["dc1:/var/lib/assent", "tokens:/tokens:ro"]

  dc2:
    <<: *datacenter
    environment:
      ASSENT_ADDRESS: dc2
      ASSENT_TOKEN_FILE: /tokens/dc2.token
      ASSENT_LOG_LEVEL: ${ASSENT_LOG_LEVEL:-info}
    volumes: ["dc2:/var/lib/assent", "tokens:/tokens:ro"]

  dc3:
    <<: *datacenter
    environment:
      ASSENT_ADDRESS: dc3
      ASSENT_TOKEN_FILE: /tokens/dc3.token
      ASSENT_LOG_LEVEL: ${ASSENT_LOG_LEVEL:-info}
    volumes: ["dc3:/var/lib/assent", "tokens:/tokens:ro"]

  # The next two services run once and exit. If their work is already done, they change nothing.
  create-cluster:
    <<: *assent
    command: >-
      assent cluster create ${ASSENT_CLUSTER_NAME:-local} dc1=dc1 dc2=dc2 dc3=dc3
      --yes --token-dir /tokens --save /var/lib/assent/admin.credentials
    volumes: ["admin:/var/lib/assent", "tokens:/tokens"]
    depends_on: [dc1, dc2, dc3]

  add-gateway:
    <<: *admin
    command: assent client add gateway --read '' --write '' --yes --save /gateway/credentials
    volumes: ["admin:/var/lib/assent", "gateway:/gateway"]
    depends_on:
      create-cluster: {condition: service_completed_successfully}

  gateway:
    <<: *assent
    command: start-gateway --dc dc1
    environment:
      ASSENT_CREDENTIALS: /gateway/credentials
    volumes: ["gateway:/gateway"]
    ports: ["${ASSENT_GATEWAY_ADDRESS:-127.0.0.1:7080}:7080"]
    restart: unless-stopped
    healthcheck:
      test: [CMD, curl, --fail, --silent, --show-error, --insecure, "https://127.0.0.1:7080/readyz"]
      interval: 5s
      timeout: 10s
      start_period: 1m
    depends_on:
      add-gateway: {condition: service_completed_successfully}

  # For `docker compose run --rm admin assent ...`.
  admin:
    <<: *admin
    profiles: [admin]
    command: assent status
    volumes: ["admin:/var/lib/assent", "tokens:/tokens"]

volumes:
  dc1:
  dc2:
  dc3:
  admin:
  gateway:
  tokens:
