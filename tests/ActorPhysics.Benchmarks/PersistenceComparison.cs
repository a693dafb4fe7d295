using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql;

namespace ActorPhysics.Benchmarks;

/// <summary>Events per second of persistent actors on our journal and on Akka.Persistence.Sql, both with their defaults. compare/persistence.sh starts the servers.</summary>
internal static class PersistenceComparison
{
    private const int EventBytes = 200;
    private const int Rounds = 3;
    private const string Sql = "akka.persistence.journal.sql";

    public static async Task RunAsync(string nodes, string postgres, TimeSpan round)
    {
        using var system = ActorSystem.Create("benchmark", ConfigurationFactory.ParseString($$"""
            akka.loglevel = warning
            {{ActorPhysicsPersistence.JournalId}} { start-timeout = 2 m, contact-points = {{JsonSerializer.Serialize(nodes.Split(','))}} }
            {{Sql}} { provider-name = "PostgreSQL.15", connection-string = {{JsonSerializer.Serialize(postgres)}} }
            """).WithFallback(SqlPersistence.DefaultConfiguration));
        await ActorPhysicsPersistence.Get(system).ReadyAsync();
        await MeasureAsync(system, ActorPhysicsPersistence.JournalId, 100, 2 * round);
        await MeasureAsync(system, Sql, 100, 2 * round);

        Console.WriteLine($"Events of {EventBytes} bytes per second, one at a time from each actor; median of {Rounds} alternating rounds.\n");
        Console.WriteLine("| Actors | ActorPhysics | PostgreSQL | Ratio |\n|---:|---:|---:|---:|");
        foreach (int actors in (int[])[1, 100, 1000])
        {
            (List<double> ours, List<double> theirs) = ([], []);
            while (ours.Count < Rounds)
            {
                ours.Add(await MeasureAsync(system, ActorPhysicsPersistence.JournalId, actors, round));
                theirs.Add(await MeasureAsync(system, Sql, actors, round));
            }

            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"| {actors:N0} | {Median(ours):N0} | {Median(theirs):N0} | {Median(ours) / Median(theirs):F2} |"));
        }
    }

    private static double Median(List<double> rates) => rates.Order().ElementAt(rates.Count / 2);

    private static async Task<double> MeasureAsync(ActorSystem system, string journal, int actors, TimeSpan duration)
    {
        IActorRef[] writers = [.. Enumerable.Range(0, actors).Select(_ => system.ActorOf(Props.Create<Writer>(journal)))];
        async Task<long> WriteAsync(TimeSpan time) => (await Task.WhenAll(writers.Select(writer => writer.Ask<long>(time, time + TimeSpan.FromMinutes(1))))).Sum();

        // Recovery is not measured.
        await WriteAsync(TimeSpan.Zero);
        var clock = Stopwatch.StartNew();
        double rate = await WriteAsync(duration) / clock.Elapsed.TotalSeconds;
        Array.ForEach(writers, system.Stop);
        return rate;
    }

    /// <summary>Persists for the time that it is told, and replies with its number of events.</summary>
    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string journal)
        {
            (JournalPluginId, SnapshotPluginId) = (journal, "akka.persistence.no-snapshot-store");
            Command<TimeSpan>(duration => Write(Stopwatch.StartNew(), duration));
        }

        public override string PersistenceId { get; } = Guid.NewGuid().ToString("N");

        private void Write(Stopwatch clock, TimeSpan duration)
        {
            if (clock.Elapsed < duration)
            {
                byte[] data = new byte[EventBytes];
                Random.Shared.NextBytes(data);
                Persist(data, _ => Write(clock, duration));
            }
            else
            {
                Sender.Tell(LastSequenceNr);
            }
        }
    }
}
