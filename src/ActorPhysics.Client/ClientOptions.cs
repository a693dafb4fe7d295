using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Client;

/// <summary>A client's addresses, timeouts and limits. Each timeout may be <see cref="Timeout.InfiniteTimeSpan"/>.</summary>
public sealed record ClientOptions
{
    /// <summary>The nodes to contact first. One reachable node is enough, but list all so that the client can start while some are down.</summary>
    public required ImmutableArray<NodeAddress> Nodes { get; init; }

    /// <summary>The client's name in the nodes' logs, at most 256 bytes.</summary>
    public string Name { get; init; } = "client";

    /// <summary>The expected cluster. By default, that of the first node that answers.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The config group. By default the client asks the nodes for it.</summary>
    public GroupId ConfigGroup { get; init; }

    /// <summary>Without it only loopback addresses are dialled.</summary>
    public ClientTlsOptions? Tls { get; init; }

    /// <summary>The keys for each Byzantine group that the client uses. They also name the expected cluster.</summary>
    public ImmutableArray<GroupCredentials> Credentials { get; init; } = [];

    /// <summary>How long a request may take, retries included, unless the call says otherwise.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long connecting to one node may take, handshake included.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait for a reply before looking for another leader. A quarter of it applies if the node is completely silent.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The backoff before the first retry. It doubles, with jitter, up to <see cref="LongestBackoff"/>.</summary>
    public TimeSpan ShortestBackoff { get; init; } = TimeSpan.FromMilliseconds(10);

    public TimeSpan LongestBackoff { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How often a request that is refused for overload is tried again before the refusal is reported.</summary>
    public int MaxOverloadRetries { get; init; } = 10;

    /// <summary>
    /// Whether a lease read falls back to a strong read when the leader has no lease. The reply's level shows the fallback. If false, the read waits
    /// for a lease until its timeout.
    /// </summary>
    public bool StrongReadWithoutLease { get; init; } = true;

    /// <summary>Whether strong reads are sent as lease reads, except to the config group and to Byzantine groups.</summary>
    internal bool PrefersLeases { get; init; }

    internal bool MayUseLeaseOf(GroupId group) => group != ConfigGroup && !Credentials.Any(each => each.PublicKeys.Group == group);

    /// <summary>How many requests may be unanswered; one more is refused with <see cref="OverloadedException"/>.</summary>
    public int MaxPendingRequests { get; init; } = 16 * 1024;

    /// <summary>How many payload bytes may be unanswered; more are refused with <see cref="OverloadedException"/>.</summary>
    public long MaxPendingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>The longest command or query.</summary>
    public int MaxPayloadBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// Runs continuations on the client's receive loop instead of the thread pool. A continuation that blocks then stalls all requests, so use it
    /// only for code such as a load generator.
    /// </summary>
    public bool InlineContinuations { get; init; }

    /// <summary>The clock; replaced in tests.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Makes jitter, and the order in which nodes are tried, repeatable; null draws a seed.</summary>
    public int? RandomSeed { get; init; }

    internal NodeDialer Dialer { get; init; } = TcpConnection.DialAsync;

    /// <summary>For a transport on which probes are costly; see <see cref="Routing.SearchPacer"/>.</summary>
    internal TimeSpan SearchSpacing { get; init; }

    /// <summary>The node whose replica of a causal space is preferred; null for the first one.</summary>
    internal NodeAddress? NearestNode { get; init; }

    internal ClientRuntime Runtime { get; init; } = ClientRuntime.Default;

    internal ClientOptions WithFiniteTimeouts() => this with
    {
        RequestTimeout = TimeLimit.Finite(RequestTimeout),
        ConnectTimeout = TimeLimit.Finite(ConnectTimeout),
        AttemptTimeout = TimeLimit.Finite(AttemptTimeout),
    };

    internal void Validate()
    {
        if (Nodes.IsDefaultOrEmpty)
        {
            throw new ArgumentException("At least one node is needed.", nameof(Nodes));
        }

        if (Credentials.IsDefault || Credentials.DistinctBy(each => each.PublicKeys.Group).Count() != Credentials.Length)
        {
            throw new ArgumentException("Each group has at most one entry.", nameof(Credentials));
        }

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(RequestTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ConnectTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(AttemptTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ShortestBackoff, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(LongestBackoff, ShortestBackoff);
        ArgumentOutOfRangeException.ThrowIfNegative(MaxOverloadRetries);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPendingRequests, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxPendingRequests, Requests.PendingTable.MostRequests);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPendingBytes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPayloadBytes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Name.Length, Hello.MaxNameBytes);
    }
}

/// <summary>The client's TLS certificate and trusted authorities.</summary>
public sealed record ClientTlsOptions
{
    /// <summary>The client's certificate with its private key; null where nodes do not ask for one.</summary>
    public X509Certificate2? Certificate { get; init; }

    /// <summary>The intermediate authorities between <see cref="Certificate"/> and the root that the nodes trust.</summary>
    public X509Certificate2Collection? Intermediates { get; init; }

    /// <summary>The authorities that may have signed the nodes' certificates; no others are trusted, the system's included.</summary>
    public required X509Certificate2Collection TrustedRoots { get; init; }

    /// <summary>
    /// The name that a node's certificate must prove, exactly, without wildcards; <c>{node}</c> is its number, <c>{cluster}</c> the cluster's
    /// id in hexadecimal. A pattern without placeholders asks the same name of every node.
    /// </summary>
    public string NodeNamePattern { get; init; } = NodeName.DefaultPattern;

    /// <summary>
    /// Called before each new connection, on any thread. The <see cref="Certificate"/>, <see cref="Intermediates"/> and <see cref="TrustedRoots"/> of its
    /// result replace those given here. If it throws, that attempt to connect fails with its message.
    /// </summary>
    public Func<ClientTlsOptions>? Reload { get; init; }

    /// <summary>Reads the files, and sets <see cref="Reload"/> to read them again. While they are unusable, the last usable ones stay in use.</summary>
    /// <param name="ca">The trusted authorities, as PEM.</param>
    /// <param name="certificate">PEM, <c>.pfx</c> or <c>.p12</c>, with any intermediates; null where nodes do not ask for one.</param>
    /// <param name="key">PEM; null if the key is in the certificate's file.</param>
    /// <param name="password">Of an encrypted key or a PKCS#12 file.</param>
    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">A file may not be read.</exception>
    /// <exception cref="System.Security.Cryptography.CryptographicException">A file does not hold what it should.</exception>
    public static ClientTlsOptions FromFiles(string ca, string? certificate = null, string? key = null, string? password = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(ca);
        if (certificate is null && key is not null)
        {
            throw new ArgumentException("A key needs a certificate.", nameof(key));
        }

        var files = new ClientTlsFiles(ca, certificate, key, password);
        return files.Read() with { Reload = files.Read };
    }
}
