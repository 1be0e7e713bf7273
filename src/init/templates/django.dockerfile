# Your settings, with what production needs on top.
COPY <<'END' /opt/settings/container_settings.py
import os
import dj_database_url
{{keyBefore}}
from {{module}} import *

DEBUG = os.environ.get("DJANGO_DEBUG") == "1"
SECRET_KEY = {{key}}
# The proxy only passes on requests for the application's own domains, and says which of them came by HTTPS.
ALLOWED_HOSTS = os.environ.get("DJANGO_ALLOWED_HOSTS", "").split() or {{hosts}}
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
if "LOGGING" not in globals():
    LOGGING = {
        "version": 1,
        "disable_existing_loggers": False,
        "handlers": {"stderr": {"class": "logging.StreamHandler", "level": "ERROR"}},
        "root": {"handlers": ["stderr"]},
    }

STATIC_URL = globals().get("STATIC_URL") or "/static/"
STATIC_ROOT = globals().get("STATIC_ROOT") or "/home/app/static"
# Git stores no empty directory, and Django 3 refuses a missing one.
STATICFILES_DIRS = [
    one for one in globals().get("STATICFILES_DIRS", []) if isinstance(one, (list, tuple)) or os.path.isdir(one)
]
if not any("whitenoise" in one for one in MIDDLEWARE):
    MIDDLEWARE = [*MIDDLEWARE[:1], "whitenoise.middleware.WhiteNoiseMiddleware", *MIDDLEWARE[1:]]

def public_media(get_response):
    from django.conf import settings
    from django.views.static import serve

    def respond(request):
        response = get_response(request)
        if response.status_code == 404 and request.path.startswith(settings.MEDIA_URL):
            response = serve(request, request.path[len(settings.MEDIA_URL):], settings.MEDIA_ROOT)
            # An uploaded page must not run scripts. Browsers don't show a PDF in a sandbox.
            if response.get("Content-Type") != "application/pdf":
                response["Content-Security-Policy"] = "sandbox"
        return response
    return respond

if os.environ.get("DJANGO_PUBLIC_MEDIA") == "1" and globals().get("MEDIA_ROOT"):
    if os.path.exists(os.path.join(MEDIA_ROOT, "manage.py")):
        raise SystemExit("DJANGO_PUBLIC_MEDIA would publish the sources; give MEDIA_ROOT a directory of its own")
    MIDDLEWARE = [*MIDDLEWARE, "container_settings.public_media"]

DATABASES = globals().get("DATABASES", {})
if os.environ.get("DATABASE_URL", "").startswith("mysql:"):
    import pymysql
    pymysql.version_info = (2, 2, 1, "final", 0)  # Django asks for the version of mysqlclient.
    pymysql.install_as_MySQLdb()
if os.environ.get("DATABASE_URL"):
    DATABASES["default"] = dj_database_url.config()
elif DATABASES.get("default", {}).get("ENGINE", "").endswith("sqlite3"):
    DATABASES["default"]["NAME"] = "/data/db.sqlite3"
END
ENV DJANGO_SETTINGS_MODULE=container_settings
