services:
  web:
    environment:
      DJANGO_SECRET_KEY: ${DJANGO_SECRET_KEY:?}
    # A push generates this variable, and stores it as a secret. On your own machine, it is in .env.
    x-generate: [DJANGO_SECRET_KEY]
