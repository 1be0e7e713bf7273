FROM nginx:stable{{release}}
COPY <<'END' /etc/nginx/nginx.conf
pid /tmp/nginx.pid;
error_log stderr;
events {}
http {
  include mime.types;
  default_type application/octet-stream;
  access_log /dev/stdout;
  client_body_temp_path /tmp/body;
  proxy_temp_path /tmp/proxy;
  fastcgi_temp_path /tmp/fastcgi;
  uwsgi_temp_path /tmp/uwsgi;
  scgi_temp_path /tmp/scgi;
  sendfile on;
  server_tokens off;
  absolute_redirect off;
  gzip on;
  gzip_types text/css text/javascript application/javascript application/json image/svg+xml;
  server {
    listen 8080;
    root /srv/site;
    location ~ /\.(?!well-known/) { return 404; }
    error_page 404 /404.html;
    location = /404.html { try_files $uri =404; }
    location ~ \.mjs$ { default_type text/javascript; }
    location ~ \.(css|js|map|json|wasm|ico|png|jpe?g|gif|svg|webp|avif|woff2?)$ { try_files $uri =404; }
    location / {
      add_header Cache-Control no-cache;
      try_files $uri $uri.html $uri/ {{fallback}};
    }
  }
}
END
COPY --chown=nginx:nginx {{source}} /srv/site
USER nginx
EXPOSE 8080
ENTRYPOINT ["nginx", "-g", "daemon off;"]
