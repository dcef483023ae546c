# Build it in a folder with the package, which "npm pack" makes in a clone:
#   docker build -t dle .
FROM node:26-alpine
COPY dle-*.tgz /tmp/
RUN npm install --global /tmp/dle-*.tgz \
 && rm /tmp/dle-*.tgz \
 && mkdir /data \
 && chown node:node /data
# The user "node". Kubernetes needs the number to see that it is not root.
USER 1000:1000
VOLUME /data
# A settings file (DLE_CONFIG), variables and arguments take precedence over these defaults. With
# them, a node needs --tls required and --admin-token-file, or --insecure.
ENV DLE_DEFAULT_DATA_DIR=/data DLE_DEFAULT_HOST=0.0.0.0 DLE_DEFAULT_HTTP=0.0.0.0:9101
ENV DLE_DEFAULT_REDIS_PORT=6379
# V8 gets a small young generation, and one thread of its own.
ENV NODE_OPTIONS="--max-semi-space-size=8 --v8-pool-size=1 --expose-gc"
EXPOSE 9001 9101 6379
# SIGTERM has to reach the node itself: it transfers leadership before it stops.
ENTRYPOINT ["dle-server"]
