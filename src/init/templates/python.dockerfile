FROM python:{{version}}{{release}} AS build
{{tool}}
RUN python -m venv /opt/venv
ENV VIRTUAL_ENV=/opt/venv PATH=/opt/venv/bin:$PATH
WORKDIR /app
{{install}}
{{collect}}
{{build}}

FROM python:{{version}}-slim{{release}}
{{libraries}}
RUN install -d -o 1000 -g 1000 /app /data /home/app
ENV PATH=/opt/venv/bin:$PATH PYTHONPATH={{path}} PYTHONUNBUFFERED=1 HOME=/home/app PORT={{port}}
COPY --from=build /opt/venv /opt/venv
WORKDIR /app
{{settings}}
COPY --chown=1000:1000 {{source}} .
{{volumes}}
USER 1000:1000
EXPOSE {{port}}
CMD {{command}}
