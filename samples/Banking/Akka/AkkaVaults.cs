using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Akka;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Samples.Banking;

/// <summary>The actor systems of the bank: hocon/akka-bank.conf, and what differs between them.</summary>
internal static class AkkaVaults
{
    /// <summary>The system of the tellers, which has no replica.</summary>
    public const int Tellers = 4;

    /// <param name="ports">Of all four systems and of the payment service, when they are not those of the file.</param>
    /// <param name="journal"><c>sql</c> or <c>wal</c>.</param>
    public static ActorSystem Create(int node, string folder, int[] ports, string journal)
    {
        Config file = ConfigurationFactory.ParseString(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "akka-bank.conf")));
        string database = Path.Combine(Directory.CreateDirectory(folder).FullName, node == Tellers ? "tellers.db" : $"vault-{node}.db");
        int port = ports.Length > 0 ? ports[node - 1] : 7210 + node;
        string own = string.Create(CultureInfo.InvariantCulture, $$"""
            actorphysics.node { id = {{node}}, takes-replicas = {{(node == Tellers ? "off" : "on")}} }
            actorphysics.journal.connection-string = {{JsonSerializer.Serialize(new SqliteConnectionStringBuilder { DataSource = database }.ToString())}}
            akka.cluster.roles = [ {{(node == Tellers ? "tellers" : "vault")}} ]
            akka.remote.dot-netty.tcp.port = {{port}}
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            """);
        if (ports.Length > 0)
        {
            own += $$"""

                actorphysics.cluster.nodes = [ {{string.Join(", ", ports.Take(Tellers).Select((each, index) => $"{{ id = {index + 1}, name = node-{index + 1}, address = \"127.0.0.1:{each}\" }}"))}} ]
                actorphysics.effects.destinations = [ { name = payments, url = "http://127.0.0.1:{{ports[Tellers]}}/payouts" } ]
                # Of a system that is killed on purpose the others would say a great deal.
                akka.loglevel = OFF
                akka.stdout-loglevel = OFF
                # The only system that is never killed: a restarted vault cannot found a second cluster.
                akka.cluster.seed-nodes = [ "akka.tcp://bank@127.0.0.1:{{ports[Tellers - 1]}}" ]
                """;
        }

        own += journal == "wal" ? "\nactorphysics.persistence.journal = \"actorphysics.wal\"" : "";
        Config config = ConfigurationFactory.ParseString(own).WithFallback(file);
        return ActorSystem.Create("bank", BootstrapSetup.Create().WithConfig(config).WithActorPhysics(machines => machines.Add("bank", () => new Bank(), BankJson.Default)));
    }

    public static async Task RunAsync(int vault, string folder, int[] ports, string journal)
    {
        if (ports.Length > 0)
        {
            // It was started by the demonstration, and by hand otherwise.
            OwnProcess.EndWithStarter();
        }

        ActorSystem system = Create(vault, folder, ports, journal);
        await system.GetActorPhysics().Started;
        await system.WhenTerminated;
    }
}

/// <summary>The vaults, as the demonstration starts and crashes them.</summary>
internal interface IVaults
{
    Task StartAsync(int vault);

    Task CrashAsync(int vault);
}

/// <summary>Actor systems in this process. A crashed one says nothing to anybody; its connections break.</summary>
internal sealed class SystemVaults(string folder, int[] ports, string journal) : IVaults
{
    private readonly ActorSystem?[] _systems = new ActorSystem?[AkkaVaults.Tellers];

    public Task StartAsync(int vault)
    {
        _systems[vault] = AkkaVaults.Create(vault, folder, ports, journal);
        return _systems[vault]!.GetActorPhysics().Started;
    }

    public Task CrashAsync(int vault) => Interlocked.Exchange(ref _systems[vault], null)?.Terminate() ?? Task.CompletedTask;
}

/// <summary>Processes of this very program. A crash is a kill -9: nothing in the process has a say in it.</summary>
internal sealed class ProcessVaults(string folder, int[] ports, string journal) : IVaults
{
    private readonly Process?[] _processes = new Process?[AkkaVaults.Tellers];

    public Task StartAsync(int vault)
    {
        _processes[vault] = OwnProcess.Start(["--vault", $"{vault}", "--keep", folder, "--journal", journal, "--ports", .. ports.Select(port => port.ToString(CultureInfo.InvariantCulture))]);
        return Task.CompletedTask;
    }

    public async Task CrashAsync(int vault)
    {
        if (Interlocked.Exchange(ref _processes[vault], null) is { } process)
        {
            await process.CrashAsync();
        }
    }
}
