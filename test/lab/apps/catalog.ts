import type { Application } from './application.ts';
import { sentinel } from './sentinel.ts';

const common = 'restart: always\n    labels: { version: "${V:-1}" }';

const wordpress: Application = {
  name: 'wordpress',
  files: {
    'compose.yaml': `
services:
  db:
    image: mariadb
    ${common}
    environment: { MARIADB_DATABASE: blog, MARIADB_USER: blog, MARIADB_PASSWORD: example }
    volumes: [db:/var/lib/mysql]
  php:
    image: wordpress
    ${common}
    depends_on: [db]
    environment: { WORDPRESS_DB_HOST: db, WORDPRESS_DB_NAME: blog, WORDPRESS_DB_USER: blog, WORDPRESS_DB_PASSWORD: example }
    volumes: [html:/var/www/html]
  web:
    image: nginx
    restart: always
    depends_on: [php]
    ports: ["8080:80"]
    volumes: ["html:/var/www/html:ro", "./site.conf:/etc/nginx/conf.d/default.conf"]
volumes: { db: {}, html: {} }
`,
    'site.conf': `server {
  root /var/www/html;
  index index.php;
  location ~ \\.php$ { include fastcgi.conf; fastcgi_pass php:9000; }
}
`,
  },
  // A post in the database has the address of an upload, and that has the word.
  write: (exec, word) =>
    exec(
      'php',
      `grep -q php-fpm /proc/1/comm; gosu www-data php <<'END' | grep stored
<?php
define('WP_INSTALLING', true);
define('WP_SITEURL', 'http://web');
define('WP_CONTENT_URL', 'http://web/wp-content');
function wp_new_blog_notification() {}
require 'wp-load.php';
require 'wp-admin/includes/upgrade.php';
if (!is_blog_installed()) wp_install('Blog', 'admin', 'admin@example.com', false);
$upload = wp_upload_bits('word.txt', null, "${word}\\n");
if (wp_insert_post(['post_content' => "See $upload[url]", 'post_status' => 'publish'])) echo 'stored';
END`,
    ),
  read: (exec) =>
    exec(
      'web',
      `curl -fsSL 'http://web/?feed=rss2' | grep -o 'http://web/wp-content/[^ <]*txt' | sort -u | xargs curl -fsS`,
    ),
};

const rabbitmq: Application = {
  name: 'rabbitmq',
  files: {
    'compose.yaml': `
services:
  broker:
    image: rabbitmq
    ${common}
    volumes: [data:/var/lib/rabbitmq]
volumes: { data: {} }
`,
  },
  // These tools ask for no confirmation, so the broker gets time to write.
  write: (exec, word) =>
    exec('broker', `amqp-declare-queue -d -q words; amqp-publish -p -r words -b '${word} '; sleep 3`),
  // Messages whose command fails are not acknowledged, and stay in the queue.
  read: (exec) =>
    exec('broker', `timeout 3 amqp-consume -q words -- sh -c 'cat; false' || [ $? = 124 ]`),
};

/** Its data is in an anonymous volume. */
const mosquitto: Application = {
  name: 'mosquitto',
  files: {
    'compose.yaml': `
services:
  broker:
    image: eclipse-mosquitto
    ${common}
    ports: ["1883:1883"]
    volumes: ["./mosquitto.conf:/mosquitto/config/mosquitto.conf:ro"]
`,
    'mosquitto.conf':
      'listener 1883\nallow_anonymous true\npersistence true\npersistence_location /mosquitto/data/\nautosave_interval 1\n',
  },
  write: (exec, word) =>
    exec(
      'broker',
      `mosquitto_pub -h broker -q 1 -r -t words/${word} -m ${word}; grep ${word} mosquitto.db`,
    ),
  read: (exec) => exec('broker', `mosquitto_sub -h broker -t 'words/#' -W 2 || [ $? = 27 ]`),
};

const series = `curl -fsS localhost:9090/api/v1/query -d 'query=last_over_time(word[1d])'`;

/** The target only has the last word, so the others come from Prometheus' files. */
const prometheus: Application = {
  name: 'prometheus',
  files: {
    'compose.yaml': `
services:
  server:
    image: prometheus
    ${common}
    volumes: [data:/prometheus, "./prometheus.yml:/etc/prometheus/prometheus.yml:ro"]
  target:
    image: busybox
    ${common}
    init: true
    command: httpd -f -h /tmp
volumes: { data: {} }
`,
    'prometheus.yml': `
scrape_configs:
  - job_name: words
    scrape_interval: 2s
    metrics_path: /metrics.txt
    dns_sd_configs: [{ names: [target], type: A, port: 80, refresh_interval: 2s }]
`,
  },
  write: async (exec, word) => {
    await exec('target', `echo 'word{text="${word}"} 1' >/tmp/metrics.txt`);
    await exec('server', `${series} | grep ${word}`);
    await exec('target', 'rm /tmp/metrics.txt');
  },
  read: (exec) => exec('server', series),
};

export const applications: readonly Application[] = [
  wordpress,
  sentinel,
  rabbitmq,
  mosquitto,
  prometheus,
];
