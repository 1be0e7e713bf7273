# Becomes every kind of object, with values that Kubernetes would reject or read differently as they are.
name: 1_shop
services:
  my_web:
    image: nginx
    entrypoint: [sh, -c]
    command: ['echo $$(HOME) $$$$ $$HOME']
    environment: {A: "on", B: "no", C: "010", D: "1_000", E: "$$(A)", F: "12:30", G: "", H: "~", I: "1e3", "y": "2001-01-01"}
    working_dir: /srv
    hostname: front
    user: "1000:1000"
    group_add: ["20"]
    init: true
    read_only: true
    tty: true
    stdin_open: true
    platform: linux/arm64
    pull_policy: always
    cap_add: [CAP_NET_ADMIN]
    cap_drop: [all]
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.ipv4.tcp_syncookies: 1}
    dns_search: [example.com]
    dns_opt: ["ndots:2"]
    extra_hosts: ["a.example=192.0.2.1", "b.example=192.0.2.1"]
    labels: {tier: "on", rule: "Host(`a`)"}
    annotations: {note: text}
    expose: ["80", "90"]
    ports: ["8080:80", "8080:80/udp", "127.0.0.1:9000:9000"]
    cpus: 0.5
    mem_limit: 100m
    mem_reservation: 50m
    shm_size: 64m
    tmpfs: ["/tmp:size=1m"]
    stop_grace_period: 1500ms
    configs: [{source: site.conf, target: /etc/site.conf, mode: 0440}]
    secrets: [db_password]
    post_start: [{command: [touch, "it's"]}, {command: ["true"]}]
    pre_stop: [{command: [sleep, "1"]}]
    pre_start: [{command: [echo, first], per_replica: true}]
    networks: {default: {aliases: [www]}, back: }
    depends_on:
      db: {condition: service_healthy}
      migrate: {condition: service_completed_successfully}
      agent: {condition: service_started}
    deploy:
      update_config: {order: start-first, parallelism: 2, delay: 20m}
      placement: {constraints: [node.labels.zone == a], preferences: [{spread: node.labels.rack}], max_replicas_per_node: 1}
    x-autoscale: {min: 2, max: 5, cpu: 50, memory: 80}
    x-ingress:
      - {host: shop.example.com, port: 80, tls: certificate}
      - {host: "*.example.org", path: /api, port: 90, protocol: h2c, tls: "off"}
      - {host: admin.example.com, port: 81, allow: [10.0.0.0/8]}
  my-web:
    image: nginx
    depends_on: [db]
    networks: [back]
  db:
    image: postgres
    networks: [back]
    volumes: ["data:/a", "data:/b:ro"]
    healthcheck: {test: "test $$(id -u) = 0", interval: 500ms, retries: 2, start_period: 10s}
  migrate:
    image: postgres
    network_mode: none
  agent:
    image: agent
    network_mode: host
    pid: host
    privileged: true
    volumes: ["/var/log:/logs:ro,rslave"]
    deploy: {mode: global}
jobs:
  a_very_long_name_for_a_job_that_a_cron_job_cannot_have_as_it_is:
    image: report
    triggers: {schedule: [{cron: "30 2 * * 5-7", timezone: europe/paris}]}
  manual:
    image: report
    triggers: {manual: true}
networks:
  back: {internal: true}
volumes:
  data:
configs:
  site.conf: {content: "on\n  indented\n"}
secrets:
  db_password: {environment: PASSWORD}
  certificate: {environment: PEM}
