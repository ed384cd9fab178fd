# docker build -t confetd . && docker run -v confetd:/var/lib/confetd confetd
# See docs/how-to/install.md.
FROM node:24-bookworm AS build
WORKDIR /confetd
COPY . .
RUN npm ci && npm run executable

FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
COPY --from=build /confetd/out/confetd /usr/bin/confetd
COPY --from=build /confetd/out/confetd.notices /usr/share/doc/confetd/copyright
COPY packaging/confetd.yaml /etc/confetd/confetd.yaml
# A fixed user, so that volumes keep their owner.
RUN ln -s confetd /usr/bin/confetctl && mkdir /etc/confetd/conf.d /etc/confetd/templates \
  && useradd --system --uid 900 --user-group --no-create-home --home-dir /var/lib/confetd confetd \
  && groupadd --system confetd-admin && install -d -o confetd -g confetd -m 700 /var/lib/confetd
USER 900:900
# Only defaults: a flag, any other variable and the configuration file override them.
ENV CONFETD_DEFAULT_DATA_DIR=/var/lib/confetd CONFETD_DEFAULT_CONFIG_FILE=/etc/confetd/confetd.yaml CONFETD_DEFAULT_ADMIN_GROUP=confetd-admin
ENTRYPOINT ["confetd"]
