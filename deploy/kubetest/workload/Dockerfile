# The clients and hook servers of `make test-kubernetes`. `make kubetest-image` builds it, with the repository as its context.
FROM golang:1.27 AS build
# A cached copy of this image may be older than the patch release that go.mod requires.
ENV GOTOOLCHAIN=auto
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /workload ./deploy/kubetest/workload

FROM scratch
COPY --from=build /workload /workload
USER 65532:65532
ENTRYPOINT ["/workload"]
