# A Linux machine with Flotilla for a Mac (docs/macos.md). The command finds it by its name, which is that of this file.
#   limactl start --param package=$HOME/flotilla-0.7.1.tgz flotilla.yaml
minimumLimaVersion: 2.1.2
base:
  - template:_images/debian-13

# Other kinds of mounts only appear after the script below has run, or are missing from Debian's kernel.
vmType: vz
mountType: virtiofs
mounts:
  - location: '~'
    writable: true

containerd:
  system: false
  user: false

param:
  # The file of `npm pack`, or a Debian package for the Mac's architecture: an absolute path in a shared directory.
  package: ''

provision:
  # Runs at each boot.
  - mode: system
    script: |
      #!/bin/bash
      set -euo pipefail
      export DEBIAN_FRONTEND=noninteractive HOME=/root
      package=${PARAM_package:-} installed=/var/lib/flotilla-lima.sha256 settings=/run/flotilla-lima.env

      # Lima forwards the sockets through a session that began before this script, and that would not get a new group.
      getent group flotilla >/dev/null || groupadd --non-unique --gid "$(id -g '{{.User}}')" flotilla

      # The daemon waits for this file, so no container starts before the shared directories are mounted.
      shared=$(findmnt --raw --noheadings --types virtiofs --output TARGET | grep -v '^/mnt/lima-' | paste -sd: || true)
      printf 'FLOTILLA_SHARED_DIRS=%b\n' "$shared" >$settings
      mkdir -p /etc/systemd/system/flotilla.service.d
      printf '[Unit]\nConditionPathExists=%s\n[Service]\nEnvironmentFile=%s\n' $settings $settings \
        >/etc/systemd/system/flotilla.service.d/lima.conf
      systemctl daemon-reload
      # An upgrade that fails must not keep the installed version from running.
      [ ! -e $installed ] || systemctl start flotilla.service || true

      install_package() {
        local apt=(apt-get -y -qq -o DPkg::Lock::Timeout=300) unpacked
        "${apt[@]}" update || true
        if [[ $package == *.deb ]]; then
          "${apt[@]}" install --reinstall "$package"
        else
          "${apt[@]}" install --no-install-recommends npm
          unpacked=$(mktemp -d /var/tmp/flotilla-XXXXXX)
          npm install --prefix "$unpacked" --ignore-scripts --no-audit --no-fund --loglevel=error "$package"
          "$unpacked/node_modules/flotilla/packaging/install.sh"
          rm -r "$unpacked"
        fi
      }
      if [[ $package == /* && -f $package ]]; then
        digest=$(sha256sum <"$package")
        [ "$digest" = "$(cat $installed 2>/dev/null)" ] || install_package
        echo "$digest" >$installed
      elif [ ! -e $installed ]; then
        echo "flotilla: the parameter package ('$package') is not the absolute path of a file in: $shared" >&2
        exit 1
      fi
      systemctl start flotilla.service

probes:
  - description: Flotilla to answer
    script: |
      #!/bin/sh
      flotilla info >/dev/null && test -w /run/flotilla/docker.sock
    hint: |
      The parameter `package` must be the absolute path of Flotilla's package, in your home directory.
      To see what has failed: limactl shell flotilla sudo tail /var/log/cloud-init-output.log

hostResolver:
  hosts:
    host.docker.internal: host.lima.internal

# Lima also forwards every other port that the machine listens on, to 127.0.0.1 of the Mac.
portForwards:
  - guestSocket: /run/flotilla/flotilla.sock
    hostSocket: '{{.Dir}}/sock/flotilla.sock'
  - guestSocket: /run/flotilla/docker.sock
    hostSocket: '{{.Dir}}/sock/docker.sock'
  # The web UI, which the browser opens sooner than Lima would notice its port.
  - guestPort: 7380
    static: true

message: |
  {{- if ne .Name "flotilla"}}
  The flotilla command needs the directory of this machine's sockets:
      export FLOTILLA_RUN={{.Dir}}/sock
  {{- end}}
  To check the machine:
      flotilla doctor
  For Docker's clients and Testcontainers:
      export DOCKER_HOST=unix://{{.Dir}}/sock/docker.sock TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE=/var/run/docker.sock
