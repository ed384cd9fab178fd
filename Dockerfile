# docker build -t confetd . && docker run -v confetd:/var/lib/confetd confetd
# See docs/operations.md.
FROM node:24-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends debhelper
WORKDIR /confetd
COPY . .
RUN npm ci && npm run deb

FROM debian:bookworm-slim
# A fixed user, so that volumes keep their owner; the package would choose a free ID.
RUN useradd --system --uid 900 --user-group --no-create-home --home-dir /var/lib/confetd confetd \
  && install -d -o confetd -g confetd -m 700 /var/lib/confetd
RUN --mount=type=bind,from=build,source=/confetd/out,target=/out \
  apt-get install -y --no-install-recommends /out/confetd_*.deb && rm -rf /var/log/apt /var/log/dpkg.log
USER 900:900
ENV CONFETD_CONFIG_FILE=/etc/confetd/confetd.yaml CONFETD_ADMIN_GROUP=confetd-admin
ENTRYPOINT ["confetd", "--data-dir", "/var/lib/confetd"]
