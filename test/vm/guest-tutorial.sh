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
on_laptop() { nsenter --net=/run/netns/internet env -C /srv/shop PATH="$PWD/bin:$PATH" "$@"; }

# From an empty server to a site, with the three commands of the README.
from_laptop() {
  unset COMPOSE_FILE
  mkdir -p /srv/shop
  echo 'the shop' >/srv/shop/index.html
  printf 'FROM busybox\nCOPY index.html /www/\nEXPOSE 80\nCMD ["httpd", "-f", "-h", "/www"]\n' >/srv/shop/Dockerfile
  check 'the server gets a network' make_internet
  check 'sshd starts' serve_ssh
  check 'setup installs Flotilla' on_laptop flotilla setup root@192.0.2.10
  check 'systemd runs the daemon, also after a reboot' sh -c 'systemctl is-active flotilla && systemctl is-enabled flotilla'
  check 'setup can be repeated' on_laptop flotilla setup root@192.0.2.10
  check 'deploy starts the site and its database' on_laptop flotilla deploy --with postgres
  check 'the database answers' on_laptop flotilla exec db pg_isready
  check 'the site gets a domain' on_laptop flotilla domain add shop.localhost
  check 'the site answers' until_true 30 says 'the shop' on_laptop curl -sk --connect-to ::192.0.2.10: https://shop.localhost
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
