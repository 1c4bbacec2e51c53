# A whole Leasehold on one machine: PostgreSQL, Kafka, the set-up, and two coordinators that share the work.
#
#   docker compose up -d         (Compose v2 or later; generates passwords and the token key in deploy/secrets)
#   docker compose run --rm demo
#   docker compose run --rm leasectl stuck
#
# docs/operating/compose.md is the manual.
#
# More comes with profiles, as in `docker compose --profile workers --profile examples up -d`:
#
#   workers    a worker that removes files, one that delivers messages, and what their effects land in
#   examples   a producer that asks for a delivery every two seconds, and a reader of the answers (examples/)
#   royalties  the Spring example on localhost:8080, with a MySQL of its own (examples/spring-batch)
#   app        applies $LEASE_APP_FOLDER/leasehold.ini to the database in deploy/secrets/app_database, and runs its forwarder
#   outbox     only a forwarder for that database, on localhost:9467
#   alerts     Prometheus, and Alertmanager on localhost:9093, which sends the alerts to $LEASE_ALERT_URL
#   backup     a daily dump of Leasehold's database in deploy/backups
#   metrics    Prometheus on localhost:9090, Grafana on localhost:3000 (admin, deploy/secrets/grafana_password)
#
# From the host: PostgreSQL on localhost:5432, Kafka on localhost:9092, the coordinators' /metrics, /livez and /readyz
# on localhost:9464 and localhost:9465, the console on http://localhost:9466 (deploy/secrets/console_token).
# LEASE_PORT_* in .env move them. Nothing is published beyond this machine.
# One broker and one server keep one copy of everything: for work that must survive a lost machine, give the
# coordinators a replicated cluster of each through LEASE_BROKERS and the database secret.

x-contained: &contained
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-leasehold: &leasehold
  <<: *contained
  # Only `init` builds it: parallel builds of one tag collide.
  image: leasehold:local
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]

# Docker Desktop has this name for the host anyway; Docker Engine needs the line.
x-reaches-host: &reaches-host
  extra_hosts: ["host.docker.internal:host-gateway"]

x-worker-environment: &worker-environment
  LEASE_BROKERS: kafka:19092
  LEASE_LOG_FORMAT: ${LEASE_LOG_FORMAT:-logfmt}

x-environment: &environment
  <<: *worker-environment
  LEASE_TOKEN_KEY_FILE: /run/secrets/token_key
  LEASE_HTTP: 0.0.0.0:9464

x-coordinator: &coordinator
  <<: *leasehold
  environment:
    <<: *environment
    LEASE_DATABASE_FILE: /run/secrets/coordinator_database
    LEASE_CONSOLE: 0.0.0.0:9466
    LEASE_CONSOLE_TOKEN_FILE: /run/secrets/console_token
  volumes: ["coordinator-secrets:/run/secrets"]
  depends_on:
    init: {condition: service_completed_successfully}
    postgres: {condition: service_healthy}
    kafka: {condition: service_healthy}
  healthcheck:
    test: [CMD, lease-ready]
    interval: 2s
    timeout: 5s
    retries: 5
    # Failures until then do not count; one success ends the wait. A busy machine may take long to start a JVM.
    start_period: 120s
  # Longer than the 10 s it may take to finish what it has begun and to leave the consumer group.
  stop_grace_period: 20s
  restart: unless-stopped

x-worker: &worker
  <<: *leasehold
  profiles: [workers]
  # Longer than the 20 s that a stop gives to the items in hand.
  stop_grace_period: 30s
  restart: unless-stopped

x-example: &example
  <<: *contained
  # Compose gives each service a tag of its own.
  build: {context: ., dockerfile: examples/Dockerfile}
  read_only: true
  depends_on:
    init: {condition: service_completed_successfully}
    kafka: {condition: service_healthy}
  # They hold nothing that a stop could lose.
  stop_signal: SIGKILL
  restart: unless-stopped

services:
  # Runs at each `up` and exits. Existing files in deploy/secrets are kept; after editing one, run
  # `docker compose up secrets` and restart the services that use it. Only root can write to the volumes.
  # Services that do not run as root mount nothing of the checkout, whose files they may not be allowed to read.
  secrets:
    <<: *contained
    image: debian:trixie-slim
    # deploy/secrets belongs to a user of the host and is closed to others.
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    network_mode: none
    read_only: true
    command: [bash, /deploy/share-secrets]
    environment:
      LEASE_ALERT_URL: ${LEASE_ALERT_URL:-}
    volumes:
      - ${LEASE_APP_FOLDER:-./deploy}:/app:ro
      - ./deploy:/deploy:ro
      - ./deploy/secrets:/secrets
      - ./sql:/sql:ro
      - ./examples/spring-batch:/spring:ro
      - postgres-secrets:/shared/postgres
      - init-secrets:/shared/init
      - coordinator-secrets:/shared/coordinator
      - file-server-secrets:/shared/file-server
      - file-worker-secrets:/shared/file-worker
      - forwarder-secrets:/shared/forwarder
      - apply-secrets:/shared/apply
      - alertmanager-secrets:/shared/alertmanager
      - backup-secrets:/shared/backup
      - grafana-secrets:/shared/grafana
      - mysql-secrets:/shared/mysql
      - royalties-guard-secrets:/shared/royalties-guard
      - royalties-secrets:/shared/royalties
      - postgres-setup:/copies/postgres
      - mysql-setup:/copies/mysql
      - scripts:/copies/scripts
      - sql:/copies/sql
      - app-setup:/copies/app
      - prometheus-config:/copies/prometheus
      - grafana-provisioning:/copies/grafana-provisioning
      - grafana-dashboards:/copies/grafana-dashboards
    restart: "no"

  postgres:
    <<: *contained
    image: postgres:15
    user: postgres
    read_only: true
    tmpfs: [/tmp, /run/postgresql]
    environment:
      POSTGRES_USER: lease_admin
      POSTGRES_DB: lease
      POSTGRES_PASSWORD_FILE: /run/secrets/admin_password
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C --data-checksums
    depends_on:
      secrets: {condition: service_completed_successfully}
    volumes:
      - postgres-secrets:/run/secrets
      - postgres-data:/var/lib/postgresql/data
      - postgres-setup:/docker-entrypoint-initdb.d:ro,nocopy
    ports: ["127.0.0.1:${LEASE_PORT_POSTGRES:-5432}:5432"]
    healthcheck:
      # By TCP: while the cluster is being made, a server answers on the socket only.
      test: [CMD, pg_isready, --quiet, --host=127.0.0.1, --username=lease_admin, --dbname=lease]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s
    stop_grace_period: 60s
    restart: unless-stopped

  kafka:
    <<: *contained
    # Its root file system stays writable: the image writes its configuration into it at each start.
    image: apache/kafka:4.4.0
    environment:
      CLUSTER_ID: bGVhc2Vob2xkLWNvbXBvcw
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      # Two doors, since a client goes where the broker says it is: the containers find it as kafka, the host as localhost.
      KAFKA_LISTENERS: INSIDE://0.0.0.0:19092,OUTSIDE://0.0.0.0:9092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:19092,OUTSIDE://localhost:${LEASE_PORT_KAFKA:-9092}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # No replica has what a power cut would take from the page cache, so each write is flushed before it is acknowledged.
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: 1
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
      KAFKA_HEAP_OPTS: ${LEASE_KAFKA_HEAP:--Xms256m -Xmx512m}
    volumes: ["kafka-data:/var/lib/kafka/data"]
    ports: ["127.0.0.1:${LEASE_PORT_KAFKA:-9092}:9092"]
    healthcheck:
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/19092"]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s
    stop_grace_period: 60s
    restart: unless-stopped

  # Runs at each `up` and ends: what is already there is left as it is. With a newer image that has something to migrate, it ends with 75, and `up` with it,
  # while coordinators are at work: stop them, and `up` again (docs/operating/upgrade.md).
  init:
    <<: *leasehold
    build: .
    environment:
      <<: *environment
      LEASE_DATABASE_FILE: /run/secrets/admin_database
    # The second is leasectl's. Without a service here that has it, `down --volumes` would leave it behind.
    volumes: ["init-secrets:/run/secrets", "leasectl-files:/var/lib/leasectl"]
    # Longer than a server that has just become healthy may need to answer on a busy machine.
    command: [sh, -ec, "leasectl migrate --wait 120; leasectl topics apply --wait 120"]
    depends_on:
      secrets: {condition: service_completed_successfully}
      postgres: {condition: service_healthy}
      kafka: {condition: service_healthy}
    restart: "no"

  coordinator-1:
    <<: *coordinator
    ports: ["127.0.0.1:${LEASE_PORT_COORDINATOR_1:-9464}:9464", "127.0.0.1:${LEASE_PORT_CONSOLE:-9466}:9466"]

  coordinator-2:
    <<: *coordinator
    ports: ["127.0.0.1:${LEASE_PORT_COORDINATOR_2:-9465}:9464"]

  # For `docker compose run`. It depends on nothing, so that it also works while services are down.
  leasectl:
    <<: [*leasehold, *reaches-host]
    profiles: [tools]
    entrypoint: [leasectl]
    command: [--help]
    environment:
      <<: *environment
      LEASE_DATABASE_FILE: /run/secrets/admin_database
      LEASE_APP_DATABASE:
    # Each command has a new container, so a grant that one saves with --grant-to reaches the next through this volume.
    working_dir: /var/lib/leasectl
    volumes: ["init-secrets:/run/secrets:ro", "leasectl-files:/var/lib/leasectl"]
    restart: "no"

  # A stock Kafka client, for a host that has none: docker compose run --rm -T kcat -b kafka:19092 -L
  kcat:
    <<: *contained
    profiles: [tools]
    build: {context: ., dockerfile: examples/Dockerfile}
    read_only: true
    entrypoint: [kcat]
    command: [-h]
    restart: "no"

  demo:
    <<: *example
    profiles: [demo]
    tmpfs: [/tmp]
    environment:
      LEASE_BROKERS: kafka:19092
      DEMO_CONSOLE: http://localhost:${LEASE_PORT_CONSOLE:-9466}
    command: [python3, demo.py]
    depends_on:
      coordinator-1: {condition: service_healthy}
      coordinator-2: {condition: service_healthy}
    restart: "no"

  # Tables of a file server, in a database of their own. Runs at each `up` and ends.
  file-server:
    <<: *contained
    profiles: [workers]
    image: postgres:15
    user: postgres
    read_only: true
    command: [bash, /scripts/file-server]
    volumes:
      - file-server-secrets:/run/secrets
      - scripts:/scripts:ro
      - sql:/sql:ro
    depends_on:
      postgres: {condition: service_healthy}
    restart: "no"

  # Puts into the volume the file by which a worker tells that it is there, and not only an empty place for it. Runs at each `up` and ends.
  # An account's directory wants such a file of its own, if all its others may go (docs/basics/workers.md).
  file-volume:
    <<: *leasehold
    profiles: [workers]
    command: [touch, /srv/files/.mounted]
    volumes: ["files:/srv/files"]
    restart: "no"

  file-worker:
    <<: *worker
    command: [lease-worker, --kind=cleanup, --file-root=/srv/files]
    environment:
      <<: *worker-environment
      LEASE_FILE_DATABASE_FILE: /run/secrets/file_worker_database
    volumes: ["files:/srv/files", "file-worker-secrets:/run/secrets"]
    depends_on:
      init: {condition: service_completed_successfully}
      file-server: {condition: service_completed_successfully}
      file-volume: {condition: service_completed_successfully}
      kafka: {condition: service_healthy}

  delivery-worker:
    <<: *worker
    command: [lease-worker, --kind=delivery]
    environment:
      <<: *worker-environment
      LEASE_DELIVERY_URL: ${LEASE_DELIVERY_URL:-http://inbox:8080/}
    depends_on:
      init: {condition: service_completed_successfully}
      kafka: {condition: service_healthy}

  # Runs at each `up`, and fails it unless the system is then what the file says. A database that awaits `leasectl adopt` gets its
  # forwarder all the same. Other commands get the same file and logins: docker compose run --rm apply leasectl apply --plan
  apply:
    <<: [*leasehold, *reaches-host]
    profiles: [app]
    command: [leasectl, apply, --allow-unadopted]
    environment:
      <<: *worker-environment
      LEASE_DATABASE_FILE: /run/secrets/admin_database
      LEASE_APP_DATABASE_FILE: /run/secrets/app_owner_database
      LEASE_APP_SETUP: /app/leasehold.ini
    volumes: ["apply-secrets:/run/secrets:ro", "app-setup:/app:ro"]
    depends_on:
      init: {condition: service_completed_successfully}
      kafka: {condition: service_healthy}
    restart: "no"

  # Install the outbox first: docker compose run --rm forwarder leasectl outbox install
  forwarder: &forwarder
    <<: [*worker, *reaches-host]
    profiles: [outbox]
    command: [leasectl, outbox, forward]
    environment: &forwarder-environment
      <<: *worker-environment
      LEASE_APP_DATABASE_FILE: /run/secrets/app_database
      LEASE_FORWARDER_HTTP: 0.0.0.0:9464
    volumes: ["forwarder-secrets:/run/secrets"]
    ports: ["127.0.0.1:${LEASE_PORT_FORWARDER:-9467}:9464"]
    depends_on:
      init: {condition: service_completed_successfully}
      kafka: {condition: service_healthy}
    healthcheck:
      test: [CMD, lease-ready]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s

  app-forwarder:
    <<: *forwarder
    profiles: [app]
    environment:
      <<: *forwarder-environment
      LEASE_APP_SETUP: /app/leasehold.ini
    volumes: ["forwarder-secrets:/run/secrets", "app-setup:/app:ro"]
    ports: []
    depends_on:
      apply: {condition: service_completed_successfully}

  # Takes the deliveries in, unless another receiver is named above.
  inbox:
    <<: *example
    profiles: [workers]
    command: [python3, inbox.py, --address=0.0.0.0]

  producer:
    <<: *example
    profiles: [examples]
    environment: {LEASE_BROKERS: "kafka:19092"}
    command: [python3, producer.py, delivery.request, message, --every=2]

  results:
    <<: *example
    profiles: [examples]
    environment: {LEASE_BROKERS: "kafka:19092"}
    command: [python3, results.py]

  mysql:
    <<: *contained
    profiles: [royalties]
    image: mysql:8.4
    user: mysql
    environment:
      MYSQL_DATABASE: royalties
      MYSQL_ROOT_PASSWORD_FILE: /run/secrets/mysql_password
    depends_on:
      secrets: {condition: service_completed_successfully}
    volumes:
      - mysql-secrets:/run/secrets
      - mysql-data:/var/lib/mysql
      - mysql-setup:/docker-entrypoint-initdb.d:ro,nocopy
    healthcheck:
      # By TCP: while the schema is being loaded, the server answers on its socket only.
      # A refused login counts as an answer. For an unknown user, the server may log a warning each time.
      test: [CMD, mysqladmin, ping, --silent, --host=127.0.0.1, --user=root]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s
    stop_grace_period: 60s
    restart: unless-stopped

  # Guards the example's contracts. Runs at each `up` and ends.
  royalties-guard:
    <<: *leasehold
    profiles: [royalties]
    command: [sh, /scripts/guard.sh]
    environment:
      LEASE_APP_DATABASE_FILE: /run/secrets/royalties_database
    volumes: ["royalties-guard-secrets:/run/secrets", "scripts:/scripts:ro"]
    depends_on:
      init: {condition: service_completed_successfully}
      mysql: {condition: service_healthy}
    restart: "no"

  royalties:
    <<: *contained
    profiles: [royalties]
    build: {context: ., dockerfile: examples/spring-batch/Dockerfile}
    read_only: true
    tmpfs: ["/tmp:exec"]
    environment:
      LEASE_BROKERS: kafka:19092
      SERVER_ADDRESS: 0.0.0.0
      SPRING_CONFIG_IMPORT: configtree:/run/secrets/
      SPRING_DATASOURCE_URL: jdbc:mysql://mysql/royalties
      SPRING_DATASOURCE_USERNAME: root
      SPRING_DATASOURCE_PASSWORD: $${mysql_password}
    volumes: ["royalties-secrets:/run/secrets"]
    ports: ["127.0.0.1:${LEASE_PORT_ROYALTIES:-8080}:8080"]
    depends_on:
      royalties-guard: {condition: service_completed_successfully}
      coordinator-1: {condition: service_healthy}
    healthcheck:
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/8080"]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s
    # Longer than the 30 s that a stop gives to a request.
    stop_grace_period: 40s
    restart: unless-stopped

  prometheus:
    <<: *contained
    profiles: [metrics, alerts]
    image: prom/prometheus:v3.13.2
    read_only: true
    depends_on:
      secrets: {condition: service_completed_successfully}
    volumes:
      - prometheus-config:/etc/prometheus:ro,nocopy
      - prometheus-data:/prometheus
    ports: ["127.0.0.1:${LEASE_PORT_PROMETHEUS:-9090}:9090"]
    healthcheck: &answers
      test: [CMD, wget, --quiet, --spider, "http://127.0.0.1:9090/-/ready"]
      interval: 5s
      timeout: 5s
      retries: 5
      start_period: 120s
    restart: unless-stopped

  alertmanager:
    <<: *contained
    profiles: [alerts]
    image: prom/alertmanager:v0.28.1
    read_only: true
    entrypoint: [sh, -ec]
    command:
      - |
        [ -s /run/secrets/alertmanager.yml ] || { echo "set LEASE_ALERT_URL in .env, and run 'up' again" >&2; exit 78; }
        exec alertmanager --config.file=/run/secrets/alertmanager.yml --storage.path=/alertmanager --cluster.listen-address=
    environment:
      # Only so that `up` restarts the service when the address changes.
      LEASE_ALERT_URL: ${LEASE_ALERT_URL:-}
    extra_hosts: ["host.docker.internal:host-gateway"]
    depends_on:
      secrets: {condition: service_completed_successfully}
    volumes: ["alertmanager-secrets:/run/secrets:ro", "alertmanager-data:/alertmanager"]
    ports: ["127.0.0.1:${LEASE_PORT_ALERTMANAGER:-9093}:9093"]
    healthcheck:
      <<: *answers
      test: [CMD, wget, --quiet, --spider, "http://127.0.0.1:9093/-/ready"]
    restart: unless-stopped

  # The dumps are in a folder of the host, which `down --volumes` leaves alone. Like `secrets`, it runs as root.
  backup:
    <<: *contained
    profiles: [backup]
    image: postgres:15
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    read_only: true
    tmpfs: [/tmp]
    entrypoint: [bash, /scripts/backup]
    command: [daily]
    environment: {PGHOST: postgres, PGUSER: lease_admin, PGDATABASE: lease}
    working_dir: /backups
    volumes:
      - ${LEASE_BACKUP_FOLDER:-./deploy/backups}:/backups
      - backup-secrets:/run/secrets:ro
      - scripts:/scripts:ro
    depends_on:
      postgres: {condition: service_healthy}
    healthcheck:
      test: [CMD, sh, -c, "find /backups -name 'lease-*Z.dump' -mmin -1500 | grep -q ."]
      interval: 30s
      start_period: 600s
    restart: unless-stopped

  grafana:
    <<: *contained
    profiles: [metrics]
    image: grafana/grafana:13.4.1
    read_only: true
    tmpfs: [/tmp]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana_password
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      # An update would unload the bundled Prometheus plug-in, and then fail on the read-only file system.
      GF_PLUGINS_PREINSTALL_AUTO_UPDATE: "false"
    depends_on:
      secrets: {condition: service_completed_successfully}
    volumes:
      - grafana-secrets:/run/secrets
      - grafana-provisioning:/etc/grafana/provisioning:ro,nocopy
      - grafana-dashboards:/etc/grafana/dashboards:ro,nocopy
      - grafana-data:/var/lib/grafana
    ports: ["127.0.0.1:${LEASE_PORT_GRAFANA:-3000}:3000"]
    healthcheck:
      <<: *answers
      test: [CMD, wget, --quiet, --spider, "http://127.0.0.1:3000/api/health"]
    restart: unless-stopped

volumes:
  postgres-data:
  kafka-data:
  mysql-data:
  files:
  leasectl-files:
  prometheus-data:
  alertmanager-data:
  grafana-data:
  postgres-secrets:
  init-secrets:
  coordinator-secrets:
  file-server-secrets:
  file-worker-secrets:
  forwarder-secrets:
  apply-secrets:
  alertmanager-secrets:
  backup-secrets:
  grafana-secrets:
  mysql-secrets:
  royalties-guard-secrets:
  royalties-secrets:
  postgres-setup:
  mysql-setup:
  scripts:
  sql:
  app-setup:
  prometheus-config:
  grafana-provisioning:
  grafana-dashboards:
