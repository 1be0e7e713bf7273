# Values that load, and that Kubernetes would reject as they are.
name: "no"
services:
  "on":
    image: a
    entrypoint: ""
    hostname: A_b.example
    container_name: 1st
    environment: {"é": "1", "a b": " x\n y\n\n", "0o7": "0b1", TAB: "a\tb\r\n"}
    labels: {"a b": c, "app.kubernetes.io/name": other, "A/b": c, empty: ""}
    user: "4294967294:staff"
    privileged: true
    security_opt: ["no-new-privileges", "label=disable"]
    extra_hosts: ["a_b=192.0.2.1", "gateway=host-gateway", "six=[::1]"]
    dns_search: ["."]
    ports: ["80", "8000-8002:81", "0.0.0.0:53:53", "[::]:53:53", {target: 82, published: "82", mode: host, app_protocol: "a b"}]
    expose: ["1-9", "81"]
    tmpfs: ["/a:size=10%", "/b:mode=1777"]
    volumes: [{type: volume, source: _data, target: /data, volume: {subpath: a/../b}}, /anonymous, "/:/host:rshared"]
    configs: [{source: constructor, target: /etc/a, mode: 0o4755}]
    deploy:
      resources: {limits: {cpus: "0.0001"}, reservations: {cpus: "2"}}
      placement: {constraints: ["node.role == manager", "node.hostname != a b"]}
  wait-for-on:
    image: a
    network_mode: host
    pid: host
    init: true
    ipc: host
    hostname: here
    sysctls: {net.ipv4.tcp_syncookies: 1, kernel.shm_rmid_forced: 1}
    depends_on: ["on", "9"]
    deploy: {update_config: {parallelism: 0}}
  "9":
    image: a
    scale: 0
    ports: [{target: 1, published: "1", app_protocol: "a b"}]
    x-ingress: [{host: a_b.example, port: 80}, {host: 192.0.2.1, port: 80, tls: "off"}, {host: a.example, path: "/a:b", port: 80}]
volumes:
  _data:
configs:
  constructor: {content: "\n"}
