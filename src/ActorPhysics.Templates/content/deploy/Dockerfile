# dotnet publish -r linux-x64 --self-contained -o deploy/app
# dotnet publish ACTORPHYSICS_CLONE/src/ActorPhysics.Cli -r linux-x64 --self-contained -p:PublishReadyToRun=false -o deploy/tool
# docker build --platform linux/amd64 -t bank:1 deploy
# For servers with Arm processors, write linux-arm64 and linux/arm64, and delete the two folders first.
FROM debian:12-slim
# Cultures need ICU, time zones need tzdata, and database clients load Kerberos. .NET keeps keys and certificates in the user's home.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates libgssapi-krb5-2 libicu72 libssl3 libstdc++6 tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 1654 app \
    && useradd --uid 1654 --gid 1654 --create-home app \
    && install -d -o 1654 -g 1654 /data
WORKDIR /app
COPY tool /tool
COPY app .
# Bytes 18 and 19 of a program name its processor.
RUN cmp -i 18 -n 2 /bin/sh "/app/Replicated-Service" && cmp -i 18 -n 2 /bin/sh /tool/actorphysics \
    || { echo "This image is for $(uname -m). Publish both programs for that processor, as the Dockerfile's first lines say."; exit 1; }
ENV PATH="/tool:$PATH"
ENV ASPNETCORE_HTTP_PORTS=8080 DOTNET_RUNNING_IN_CONTAINER=true
ENV OTEL_SEMCONV_STABILITY_OPT_IN=rpc
#if (!postgres)
ENV Physics__DataDirectory=/data/node
#endif
USER 1654:1654
VOLUME /data
EXPOSE 8080
ENTRYPOINT ["/app/Replicated-Service"]
