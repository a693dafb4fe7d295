using System.Collections.Immutable;
using System.CommandLine;
using System.Diagnostics;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli;

/// <summary>The options with which a command reaches a cluster.</summary>
internal sealed class ClusterAccess
{
    private readonly TlsCommandLine _tls = new();
    private readonly Option<string> _signingKey = EnvironmentOption.Create("--signing-key", "For a Byzantine group: the client's private key.");

    public Option<string> Nodes { get; } = EnvironmentOption.Create(
        "--nodes", "Some nodes of the cluster as host:port, separated by commas; one that answers is enough.", "127.0.0.1:7101", "-n");

    public Option<string> PublicKeys { get; } = EnvironmentOption.Create("--public-keys", "For a Byzantine group: its public keys file, which also names the default group.");

    public Option<ulong> Group { get; } = new("--group", "-g")
    {
        Description = "The group's number.",
        DefaultValueFactory = _ => 1,
    };

    public Option<string?> Space { get; } = new("--space", "-s")
    {
        Description = "Use this space instead of a group. The key selects the shard.",
    };

    public DurationOption RequestTimeout { get; } = new("--timeout")
    {
        Description = "Timeout of each request, including retries. A bare number is seconds.",
        DefaultValueFactory = _ => "10s",
    };

    public void AddTo(Command command, bool withGroup = true)
    {
        command.Options.Add(Nodes);
        _tls.AddTo(command, Nodes.Recursive);
        PublicKeys.Recursive = _signingKey.Recursive = Nodes.Recursive;
        command.Options.Add(PublicKeys);
        command.Options.Add(_signingKey);
        command.Options.Add(RequestTimeout);
        if (withGroup)
        {
            command.Options.Add(Group);
            command.Options.Add(Space);
        }
    }

    public GroupId GroupOf(ParseResult parsed) =>
        parsed.GetResult(Group) is { Implicit: true } && parsed.GetValue(PublicKeys) is { Length: > 0 } keys ? GroupKeys.Load(keys).Group : new(parsed.GetValue(Group));

    /// <summary>Applies a kv command about a key in the space, where one is named, or the group.</summary>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(ActorPhysicsClient client, ParseResult parsed, string key, ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        parsed.GetValue(Space) is { } space
            ? new SpaceClient(client, space).WriteAsync(Encoding.UTF8.GetBytes(key), command, cancellation: cancellation)
            : client.WriteAsync(GroupOf(parsed), command, cancellation: cancellation);

    /// <summary>The same as a weak write.</summary>
    public Task<Reply<WeakWriteStatus>> WriteWeakAsync(ActorPhysicsClient client, ParseResult parsed, string key, ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        parsed.GetValue(Space) is { } space
            ? new SpaceClient(client, space).WriteWeakAsync(Encoding.UTF8.GetBytes(key), command, cancellation: cancellation)
            : client.WriteWeakAsync(GroupOf(parsed), command, cancellation: cancellation);

    /// <summary>Answers a kv query about a key likewise.</summary>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(
        ActorPhysicsClient client, ParseResult parsed, string key, ReadOnlyMemory<byte> query, ReadLevel level, CancellationToken cancellation) =>
        parsed.GetValue(Space) is { } space
            ? new SpaceClient(client, space).ReadAsync(Encoding.UTF8.GetBytes(key), query, level, cancellation: cancellation)
            : client.ReadAsync(GroupOf(parsed), query, level, cancellation: cancellation);

    public ClientOptions OptionsOf(ParseResult parsed)
    {
        const int PartsOfTimeout = 4;
        TimeSpan timeout = RequestTimeout.Of(parsed);
        var options = new ClientOptions { Nodes = ParseNodes(parsed.GetValue(Nodes)!), Name = "actorphysics-cli", RequestTimeout = timeout, Tls = _tls.OptionsOf(parsed) };
        options = (parsed.GetValue(PublicKeys) ?? "", parsed.GetValue(_signingKey) ?? "") switch
        {
            ("", "") => options,
            ("", _) or (_, "") => throw new ArgumentException("a Byzantine group needs both --public-keys and --signing-key"),
            var (keys, key) => options with { Credentials = [new GroupCredentials(GroupKeys.Load(keys), SigningKey.Load(key))] },
        };

        // Who is told to try for long may find a busy machine on which connecting takes its time, too.
        return timeout / PartsOfTimeout > options.ConnectTimeout ? options with { ConnectTimeout = timeout / PartsOfTimeout } : options;
    }

    public Task<ActorPhysicsClient> ConnectAsync(ParseResult parsed, CancellationToken cancellation) => ConnectAsync(OptionsOf(parsed), cancellation);

    /// <summary>A slow failure gets the rest of the timeout, since a new process on a busy machine needs seconds for its first TLS handshake. A quick one is final.</summary>
    public static async Task<ActorPhysicsClient> ConnectAsync(ClientOptions options, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            return await ActorPhysicsClient.ConnectAsync(options, cancellation).ConfigureAwait(false);
        }
        catch (ClusterUnreachableException) when (Stopwatch.GetElapsedTime(start) is var spent && spent > options.ConnectTimeout / 2 && options.RequestTimeout - spent > options.ConnectTimeout)
        {
            return await ActorPhysicsClient.ConnectAsync(options with { ConnectTimeout = options.RequestTimeout - spent }, cancellation).ConfigureAwait(false);
        }
    }

    public static ImmutableArray<NodeAddress> ParseNodes(string list) =>
        [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(NodeAddress.Parse)];
}
