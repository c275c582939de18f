# Adds a PostgreSQL and a MariaDB server to compose.yaml, with the participants "ledger" and "shop" for them.
# docs/guides/containers.md explains how to use this file.

x-assent: &assent
  image: ${ASSENT_IMAGE:-assent}
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-participant: &participant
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
  volumes: ["admin:/var/lib/assent", "tokens:/tokens"]

services:
  postgres:
    image: postgres:15
    command: postgres -c max_prepared_transactions=200
    environment:
      POSTGRES_DB: bank
      POSTGRES_USER: app
      POSTGRES_PASSWORD: ${DATABASE_PASSWORD:?choose a password for the databases}
    volumes: ["postgres:/var/lib/postgresql/data"]
    restart: unless-stopped
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=app, --dbname=bank]
      interval: 2s
      start_period: 2m

  mariadb:
    image: mariadb:10.11
    command: mariadbd --innodb-flush-log-at-trx-commit=1
    environment:
      MARIADB_DATABASE: bank
      MARIADB_USER: app
      MARIADB_PASSWORD: ${DATABASE_PASSWORD:?choose a password for the databases}
      MARIADB_RANDOM_ROOT_PASSWORD: "yes"
    volumes: ["mariadb:/var/lib/mysql"]
    restart: unless-stopped
    healthcheck:
      test: [CMD, mariadb, --host=127.0.0.1, --user=app, "--password=${DATABASE_PASSWORD}", --execute=DO 1]
      interval: 2s
      start_period: 2m

  ledger:
    <<: *participant
    environment:
      ASSENT_ADDRESS: ledger
      ASSENT_TOKEN_FILE: /tokens/ledger.token
      ASSENT_LOG_LEVEL: ${ASSENT_LOG_LEVEL:-info}
      PGPASSWORD: ${DATABASE_PASSWORD}
    volumes: ["ledger:/var/lib/assent", "tokens:/tokens:ro"]
    depends_on:
      postgres: {condition: service_healthy}

  shop:
    <<: *participant
    environment:
      ASSENT_ADDRESS: shop
      ASSENT_TOKEN_FILE: /tokens/shop.token
      ASSENT_LOG_LEVEL: ${ASSENT_LOG_LEVEL:-info}
      MYSQL_PWD: ${DATABASE_PASSWORD}
    volumes: ["shop:/var/lib/assent", "tokens:/tokens:ro"]
    depends_on:
      mariadb: {condition: service_healthy}

  # The cluster accepts one change at a time, so each of these waits for the one before it.
  add-ledger:
    <<: *admin
    command: >-
      assent node add ledger=ledger --datacenter dc1 --database postgresql://app@postgres/bank
      --yes --token-dir /tokens
    depends_on:
      add-gateway: {condition: service_completed_successfully}
      ledger: {condition: service_started}

  add-shop:
    <<: *admin
    command: >-
      assent node add shop=shop --datacenter dc2 --database mariadb://app@mariadb/bank
      --yes --token-dir /tokens
    depends_on:
      add-ledger: {condition: service_completed_successfully}
      shop: {condition: service_started}

  gateway:
    depends_on:
      add-shop: {condition: service_completed_successfully}

volumes:
  postgres:
  mariadb:
  ledger:
  shop:
