# RabbitMQ 4 from conda-forge, for machines that cannot pull the official image. It has the same user
# and data directory, and it too starts as root. build.sh puts the server into the build context.
ARG BASE=debian:bookworm-slim
FROM $BASE

# The server works only under the path where it was installed. /opt/rabbitmq is a link to that.
COPY root /
RUN useradd --system --uid 999 --home-dir /var/lib/rabbitmq rabbitmq \
    && install -d -m 1777 -o rabbitmq -g rabbitmq /var/lib/rabbitmq
ENV PATH=/opt/rabbitmq/bin:$PATH \
    HOME=/var/lib/rabbitmq \
    LANG=C.UTF-8 \
    RABBITMQ_MNESIA_BASE=/var/lib/rabbitmq/mnesia \
    RABBITMQ_LOGS=-
VOLUME /var/lib/rabbitmq
CMD ["rabbitmq-server"]
