# OpenSearch without plugins, for machines that cannot pull the official image. It has the same user
# and paths. build.sh puts the server and its Java into the build context.
ARG BASE=debian:bookworm-slim
FROM $BASE

RUN useradd --uid 1000 --user-group --home-dir /usr/share/opensearch opensearch
COPY --chown=1000:1000 server /usr/share/opensearch
COPY entrypoint.sh /
WORKDIR /usr/share/opensearch
USER 1000

RUN mkdir data \
    && echo 'network.host: 0.0.0.0' > config/opensearch.yml
ENV JAVA_HOME=/usr/share/opensearch/jdk
ENTRYPOINT ["/bin/bash", "/entrypoint.sh"]
