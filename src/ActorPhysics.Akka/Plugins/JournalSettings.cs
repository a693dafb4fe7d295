using System.Collections.Immutable;
using System.Security.Cryptography;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration.Binding;
using ActorPhysics.Wire.Handshake;
using Akka.Configuration;

namespace ActorPhysics.Akka.Plugins;

/// <summary>A journal's section of the configuration, as akka-persistence.conf explains it.</summary>
internal sealed record JournalSettings(string Id, ImmutableArray<NodeAddress> ContactPoints, ClientTlsOptions? Tls, SpaceSettings Space, TimeSpan RequestTimeout, TimeSpan StartTimeout)
{
    // Akka.Persistence and its hosting package read these from any journal's section, besides those of journal-plugin-fallback.
    private static readonly string[] AkkaKeys = ["event-adapters", "event-adapter-bindings", "max-concurrent-recoveries", "auto-initialize", "plugin-id"];

    /// <summary>Whether the space may be created in memory if the nodes have no store on disk.</summary>
    public bool FallsBackToMemory { get; private init; }

    /// <exception cref="PhysicsConfigurationException">A setting is unknown or has a wrong value.</exception>
    public static JournalSettings Read(Config system, string id)
    {
        Config defaults = ActorPhysicsPersistence.DefaultConfiguration().GetConfig(ActorPhysicsPersistence.JournalId);
        Config own = system.HasPath(id) ? system.GetConfig(id).WithFallback(defaults) : throw new PhysicsConfigurationException($"there is no journal plugin {id}");

        // A misspelled contact-points would otherwise start an empty local node.
        string[] known = [.. KeysOf(defaults), .. KeysOf(global::Akka.Persistence.Persistence.DefaultConfig().GetConfig("akka.persistence.journal-plugin-fallback")), .. AkkaKeys];
        if (KeysOf(own).Except(known).FirstOrDefault() is { } unknown)
        {
            throw new PhysicsConfigurationException($"{id}.{unknown} is not a setting{Spelling.Hint(unknown, known)}");
        }

        T Get<T>(string key, Func<string, T> read)
        {
            try
            {
                return read(key);
            }
            catch (Exception wrong) when (wrong is FormatException or OverflowException or ArgumentException or IOException or UnauthorizedAccessException or CryptographicException)
            {
                throw new PhysicsConfigurationException($"{id}.{key}: {wrong.Message}");
            }
        }

        int Number(string key, int least) => Get(key, _ => own.GetInt(key) is var value && value >= least ? value : throw new FormatException($"must be at least {least}"));
        TimeSpan Duration(string key) => Get(key, _ => own.GetTimeSpan(key) is { Ticks: > 0, TotalDays: <= 1 } value ? value : throw new FormatException("must be above zero and at most a day"));

        var space = new SpaceSettings
        {
            Name = Get("space", key => Text(own, key) ?? throw new FormatException("must not be empty")),
            Specification = "stream",
            InitialShards = Number("shards", 1),
            Replicas = Number("replicas", 0),
            Storage = Get("storage", key => own.GetString(key) switch
            {
                "auto" or "disk" => StateStorage.Disk,
                "memory" => StateStorage.Memory,
                _ => throw new FormatException("must be auto, disk or memory"),
            }),
        };
        return new JournalSettings(
            id, Get("contact-points", key => AddressesOf(own, key)), Get("tls", _ => TlsOf(own)), space, Duration("request-timeout"), Duration("start-timeout"))
        {
            FallsBackToMemory = own.GetString("storage") == "auto",
        };
    }

    private static IEnumerable<string> KeysOf(Config section) => section.AsEnumerable().Select(entry => entry.Key);

    private static string? Text(Config section, string key) => section.GetString(key) is { Length: > 0 } text ? text : null;

    private static ImmutableArray<NodeAddress> AddressesOf(Config own, string key) => Text(own, key) is null
        ? [.. own.GetStringList(key).Select(text => NodeAddress.TryParse(text, out NodeAddress? address) ? address.Value : throw new FormatException($"`{text}` is not host:port"))]
        : throw new FormatException("must be a list such as [\"host:port\"]");

    private static ClientTlsOptions? TlsOf(Config own)
    {
        string? certificate = Text(own, "tls.certificate");
        if (Text(own, "tls.ca") is not { } ca)
        {
            return certificate is null ? null : throw new FormatException("certificate needs ca, the authority of the nodes' certificates");
        }

        string? key = certificate is null ? null : Text(own, "tls.key");
        return ClientTlsOptions.FromFiles(ca, certificate, key, Text(own, "tls.password")) with { NodeNamePattern = Text(own, "tls.node-name") ?? NodeName.DefaultPattern };
    }
}
