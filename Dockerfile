# docker build -t confetd . && docker run -v confetd:/var/lib/confetd confetd
# See docs/how-to/containers.md. The image is for the architecture of the machine that builds it.
FROM node:26-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends patchelf
WORKDIR /confetd
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run executable && packaging/executable/portable out/confetd /portable

FROM debian:bookworm-slim
# For other images, also Alpine: COPY --from=confetd /portable/ /
COPY --from=build /portable/ /portable/
COPY packaging/confetd.yaml /etc/confetd/confetd.yaml
# This image runs the same files through links. Its user ID is fixed, so that volumes keep their owner.
# Group 0 may write to the data directory too, because OpenShift runs images under an arbitrary user ID with that group.
RUN ln -s /portable/usr/local/bin/* /usr/local/bin/ && ln -s /portable/usr/local/lib/confetd /usr/local/lib/ \
  && mkdir /etc/confetd/conf.d /etc/confetd/templates \
  && groupadd --system --gid 900 confetd && groupadd --system confetd-admin \
  && useradd --system --uid 900 --gid 900 --no-create-home --home-dir /var/lib/confetd confetd \
  && install -d -o confetd -g 0 -m 770 /var/lib/confetd
USER 900:900
# Only defaults: a flag, any other variable and the configuration file override them.
ENV CONFETD_DEFAULT_DATA_DIR=/var/lib/confetd CONFETD_DEFAULT_CONFIG_FILE=/etc/confetd/confetd.yaml CONFETD_DEFAULT_ADMIN_GROUP=confetd-admin
VOLUME /var/lib/confetd
# Clients and peers. confetd listens for other containers only if its settings say so.
EXPOSE 2379 2380
# ETCDCTL_ENDPOINTS and the other variables of confetctl apply.
HEALTHCHECK --interval=10s --timeout=10s --start-period=30s CMD ["confetctl", "endpoint", "health"]
ENTRYPOINT ["confetd"]
