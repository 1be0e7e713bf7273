# Debian 13 has Patroni 4.0.7. Don't use Debian 12: its Patroni 3.0.2 can lose confirmed rows when a cut link returns.
FROM debian:13-slim
RUN mkdir -p /etc/postgresql-common \
 && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold \
      patroni python3-etcd postgresql-17 etcd-server etcd-client haproxy curl \
 && rm -rf /var/lib/apt/lists/*

# A new volume gets the owner of this directory.
RUN install -d -m 700 -o postgres -g postgres /data
ENV PATH=/usr/lib/postgresql/17/bin:$PATH LANG=C.UTF-8 PATRONICTL_CONFIG_FILE=/patroni.yml
USER postgres
