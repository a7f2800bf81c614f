# The host's Go, for machines that cannot pull the official image. It has the modules of chapter 12,
# because a container may have no route out. build.sh puts the files into the build context.
ARG BASE=debian:bookworm-slim
FROM $BASE

COPY go /usr/local/go
COPY modules /go/pkg/mod
COPY ca-certificates.crt /etc/ssl/certs/
ENV GOPATH=/go \
    PATH=/usr/local/go/bin:$PATH
