using ActorPhysics.Akka;
using ActorPhysics.Testing;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Streams;
using Akka.Streams.Dsl;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

public sealed record Pair(string First, string Second);

public sealed record StoredPair(string Text);

/// <summary>Stores a pair as one tagged event, and reads it as two.</summary>
public sealed class PairAdapter : IEventAdapter
{
    public string Manifest(object evt) => "v2:";

    public object ToJournal(object evt) => evt is Pair { First.Length: > 0 } pair
        ? new Tagged(new StoredPair($"{pair.First},{pair.Second}"), new[] { pair.First })
        : throw new FormatException("The adapter refuses this event.");

    public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Create(((StoredPair)evt).Text.Split(',').Select(part => (object)(manifest + part)));
}

/// <summary>Actor systems that are configured by HOCON alone.</summary>
internal static class PluginSystem
{
    public static ActorSystem Create(string hocon) =>
        ActorSystem.Create("plugins", ConfigurationFactory.ParseString($"akka {{ loglevel = off, stdout-loglevel = off }}\n{hocon}").WithFallback(SqlPersistence.DefaultConfiguration));

    public static string Ours(string settings = "") => $$"""
        akka.extensions = ["ActorPhysics.Akka.ActorPhysicsPersistence, ActorPhysics.Akka"]
        akka.persistence.journal.plugin = "{{ActorPhysicsPersistence.JournalId}}"
        akka.persistence.journal.actorphysics { request-timeout = 60 s, start-timeout = 60 s, recovery-event-timeout = 2 m }
        akka.persistence.journal.actorphysics { {{settings}} }

        """;

    public static string Ours(HostCluster cluster, string settings = "") => Ours($"contact-points = [\"{cluster.AddressOf(1)}\"]\n{settings}");

    public static string Database(string folder, string name) => Quoted.Hocon($"{Quoted.DataSource(Path.Combine(folder, $"{name}.db"))};Pooling=false");

    public static string Sql(string folder, string name = "sql")
    {
        string database = $"provider-name = SQLite.MS, connection-string = {Database(folder, name)}";
        return $$"""
            akka.persistence {
              journal.sql { {{database}}, circuit-breaker.call-timeout = 60 s }
              snapshot-store.sql { {{database}}, circuit-breaker.call-timeout = 60 s }
              query.journal.sql { {{database}}, write-plugin = akka.persistence.journal.sql, refresh-interval = 50 ms, journal-sequence-retrieval.query-delay = 50 ms }
            }

            """;
    }

    public static string Adapters(string plugin) => $$"""
        akka.persistence.journal.{{plugin}} {
          event-adapters.pairs = "{{typeof(PairAdapter).AssemblyQualifiedName}}"
          event-adapter-bindings {
            "{{typeof(Pair).FullName}}, ActorPhysics.Hosts.Tests" = pairs
            "{{typeof(StoredPair).FullName}}, ActorPhysics.Hosts.Tests" = pairs
          }
        }

        """;

    /// <summary>What <see cref="PairAdapter"/> gets back. Akka.Persistence.Sql does not store an adapter's manifest.</summary>
    public static string ManifestIn(string plugin) => plugin == "sql" ? "" : "v2:";

    public static object Tag(object payload, params string[] tags) => new Tagged(payload, tags);

    public static T Queries<T>(this ActorSystem system, string plugin = "actorphysics")
        where T : IReadJournal => PersistenceQuery.Get(system).ReadJournalFor<T>($"akka.persistence.query.journal.{plugin}");

    public static async Task<T[]> RunAsync<T>(this ActorSystem system, Source<T, NotUsed> query) =>
        [.. await query.RunWith(Sink.Seq<T>(), system.Materializer()).WaitAsync(CommandLine.Patience)];
}
