# A one-host site for a first look. See docs/install.md.
ARG BASE=docker.io/library/debian:12-slim

FROM $BASE AS system
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends ca-certificates python3 tini \
    && rm -rf /var/lib/apt/lists/*
COPY . /usr/src/canopsis

# The image carries every package, so a container starts without a network.
FROM system AS bundle
RUN /usr/src/canopsis/build-install.sh bundle --prefix /tmp/prefix --output /tmp/bundle.tar \
    && mkdir /tmp/bundle \
    && tar --extract --file /tmp/bundle.tar --directory /tmp/bundle \
    && find /usr/src/canopsis /tmp/bundle.tar -type f -exec sha256sum {} + | sort | sha256sum >/tmp/image-id

FROM system
COPY --from=bundle /tmp/bundle /usr/share/canopsis/bundle
COPY --from=bundle /tmp/image-id /usr/share/canopsis/image-id
RUN chmod -R a+rX /usr/src/canopsis /usr/share/canopsis \
    && useradd --uid 10001 --user-group --home-dir /opt/canopsis --no-create-home --shell /bin/bash canopsis \
    && install -d -o canopsis -g canopsis /opt/canopsis
USER canopsis
WORKDIR /opt/canopsis
ENV CANOPSIS_PREFIX=/opt/canopsis PATH=/opt/canopsis/bin:/usr/local/bin:/usr/bin:/bin LANG=C.UTF-8
VOLUME /opt/canopsis
# The console and the API, and the console's live stream.
EXPOSE 8082 8089
# The exit code is 1 while notifications fail too, which a restart of the container would not repair.
HEALTHCHECK --start-period=10m --interval=30s --timeout=20s CMD ["sh", "-c", "canopsis status --json | grep '^  .healthy.: true'"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "--", "/usr/src/canopsis/container/entrypoint.sh"]
CMD []
