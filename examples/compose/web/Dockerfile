FROM confetd
USER root
RUN apt-get update && apt-get install -y --no-install-recommends nginx && rm -rf /var/lib/apt/lists/*
RUN install -d -o confetd -g confetd /srv/nginx
USER 900:900
COPY conf.d /etc/confetd/conf.d
COPY templates /etc/confetd/templates
EXPOSE 8080
# confetd starts nginx as soon as its file is there.
CMD ["--", "nginx", "-p", "/srv/nginx", "-c", "nginx.conf", "-g", "daemon off;"]
