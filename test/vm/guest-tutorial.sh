# The tutorial with the Debian package under systemd; guest.sh sources this file. The machine is the server. A network
# namespace holds the reader's laptop and the servers on the internet.

make_internet() {
  ip netns add internet
  ip link add uplink type veth peer name eth0 netns internet
  ip address add 192.0.2.10/24 dev uplink
  ip link set uplink up
  ip route add default via 192.0.2.1
  ip -n internet address add 192.0.2.1/24 dev eth0
  ip -n internet link set eth0 up
  ip -n internet link set lo up
  echo '192.0.2.10 shop.example.com ops.example.com' >>/etc/hosts
  echo '192.0.2.1 git.example.com hooks.slack.com ca.example.com' >>/etc/hosts
  mkdir -p /srv/internet /mnt/backup
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=internet \
    -addext subjectAltName=DNS:git.example.com,DNS:hooks.slack.com,DNS:ca.example.com \
    -keyout /srv/internet/key.pem -out /srv/internet/cert.pem || return 1
  cat /srv/internet/cert.pem >>/etc/ssl/certs/ca-certificates.crt
  sed -i 's|^{|{"acme": {"directory": "https://ca.example.com:14000/dir"}, |' /etc/flotilla/config.json
}

# The laptop logs in as root, and has the command of the checkout.
serve_ssh() {
  mkdir -p /root/.ssh /run/sshd
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && ssh-keygen -A || return 1
  cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
  echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts
  systemctl start ssh
}

tutorial() {
  unset COMPOSE_FILE
  check 'the server gets a network' make_internet
  check 'the package installs' install_package
  check 'sshd starts' serve_ssh
  check 'doctor finds no problems' flotilla doctor
  nsenter --net=/run/netns/internet node_modules/.bin/node test/vm/tutorial.ts ||
    say 'FAILED the tutorial has broken off'
}
