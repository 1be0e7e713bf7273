# Debian 13 has Patroni 4.0.7. Don't use Debian 12: its Patroni 3.0.2 can lose confirmed rows when a cut link returns.
FROM debian:13-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      patroni python3-etcd postgresql-17 etcd-server etcd-client haproxy curl \
 && pg_dropcluster 17 main \
 && rm -rf /var/lib/apt/lists/*

# A new volume gets the owner of /data.
RUN install -d -m 700 -o postgres -g postgres /data /var/run/postgresql
ENV PATH=/usr/lib/postgresql/17/bin:$PATH LANG=C.UTF-8 PATRONICTL_CONFIG_FILE=/patroni.yml
USER postgres
