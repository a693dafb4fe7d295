# dotnet publish --os linux --self-contained -o deploy/app
# dotnet publish ACTORPHYSICS_CLONE/src/ActorPhysics.Cli --os linux --self-contained -p:PublishReadyToRun=false -o deploy/tool
# docker build -t bank:1 deploy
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
