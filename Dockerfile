# The image holds one static binary, the CA certificates and an empty folder for state files, nothing else.
# deploy/release builds the images of `make release` with the same settings.
#
# `make image-libcrypto` builds the variant with faster RSA: TAGS is libcrypto, and BASE is an image with glibc and libcrypto.
ARG BASE=scratch

FROM golang:1.27 AS build
# A cached copy of this image may be older than the patch release that go.mod requires.
ENV GOTOOLCHAIN=auto
RUN mkdir -p -m 770 /state/mqedge
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
ARG TAGS
RUN CGO_ENABLED=0 go build -trimpath -tags "${TAGS}" -ldflags "-s -w -X main.release=${VERSION}" -o /mqedge ./cmd/mqedge

FROM ${BASE}
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /mqedge /mqedge
# For state files: a new volume there belongs to the user below. Group 0 is that of `docker run --user NUMBER`.
COPY --from=build --chown=65532:0 /state /var/lib
# The state directory, unless STATE_DIRECTORY is set.
ENV MQEDGE_IMAGE_STATE_DIRECTORY=/var/lib/mqedge
# The image has no names for users. docs/guides/container.md says how this one can listen on ports below 1024.
USER 65532:65532
EXPOSE 8883 8884 9901
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=5s CMD ["/mqedge", "health"]
ENTRYPOINT ["/mqedge"]
CMD ["run", "-c", "/etc/mqedge/mqedge.yaml"]
