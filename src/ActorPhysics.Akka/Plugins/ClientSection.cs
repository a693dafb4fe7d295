using System.Collections.Immutable;
using System.Security.Cryptography;
using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Wire.Handshake;
using Akka.Configuration;

namespace ActorPhysics.Akka.Plugins;

/// <summary>A section of the configuration that may name a cluster by <c>contact-points</c> and <c>tls</c>: that of a journal or a lease.</summary>
internal sealed class ClientSection(string path, Config own)
{
    /// <returns>Null without contact points.</returns>
    public ClientOptions? ReadClient(string name)
    {
        ImmutableArray<NodeAddress> nodes = Get("contact-points", AddressesOf);
        ClientTlsOptions? tls = Get("tls", _ => ReadTls());
        return nodes.IsEmpty ? null : new ClientOptions
        {
            Nodes = nodes,
            Name = name,
            Tls = tls,
            MaxPendingRequests = SystemClient.MaxPendingRequests,
            MaxPendingBytes = SystemClient.MaxPendingBytes,

            // A failed write stops an actor, so only the request timeout ends the retries.
            MaxOverloadRetries = int.MaxValue,
        };
    }

    /// <exception cref="PhysicsConfigurationException">The value is wrong.</exception>
    public T Get<T>(string key, Func<string, T> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception wrong) when (wrong is FormatException or OverflowException or ArgumentException or IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new PhysicsConfigurationException($"{path}.{key}: {wrong.Message}");
        }
    }

    public string? Text(string key) => own.GetString(key) is { Length: > 0 } text ? text : null;

    private ImmutableArray<NodeAddress> AddressesOf(string key) => Text(key) is null
        ? [.. own.GetStringList(key).Select(text => NodeAddress.TryParse(text, out NodeAddress? address) ? address.Value : throw new FormatException($"`{text}` is not host:port"))]
        : throw new FormatException("must be a list such as [\"host:port\"]");

    private ClientTlsOptions? ReadTls()
    {
        string? certificate = Text("tls.certificate");
        if (Text("tls.ca") is not { } ca)
        {
            return certificate is null ? null : throw new FormatException("certificate needs ca, the authority of the nodes' certificates");
        }

        string? key = certificate is null ? null : Text("tls.key");
        return ClientTlsOptions.FromFiles(ca, certificate, key, Text("tls.password")) with { NodeNamePattern = Text("tls.node-name") ?? NodeName.DefaultPattern };
    }
}
