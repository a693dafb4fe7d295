using System.Text.Json;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Samples.Tickets;

internal sealed record SiteSettings(int Node, int[] Ports, string Folder, int Seats);

internal enum Verb
{
    Open,
    TopUp,
    Sell,
    Recover,
    CutFrom,
    ReadSales,
    ReadLedger,
}

internal sealed record SiteRequest(int Number, Verb Verb, string Order, int[] Nodes);

/// <param name="Error">Set if the request failed.</param>
/// <param name="MayRetry">The failure was a timeout or the like. Every request is safe to repeat.</param>
internal sealed record SiteReply(int Number, object? Result, string? Error = null, bool MayRetry = false);

/// <summary>A box office: one process with an Akka.NET node. It takes requests as lines of JSON, and ends when its input does.</summary>
internal sealed class Site(ActorSystem system, SiteSettings settings)
{
    private readonly EscrowClient _seats = new(system.GetActorPhysics().Client, ledger: new GroupId(2), space: "sales", pool: "seats", holder: new NodeId((ulong)settings.Node))
    {
        Reserve = settings.Seats / 10,
        LedgerTimeout = TimeSpan.FromSeconds(2),
    };

    public static async Task RunAsync(SiteSettings settings)
    {
        TextWriter replies = Console.Out;
        Console.SetOut(new StreamWriter(Path.Combine(settings.Folder, $"site-{settings.Node}.log"), append: true) { AutoFlush = true });
        var database = new SqliteConnectionStringBuilder { DataSource = Path.Combine(settings.Folder, $"site-{settings.Node}.db") };
        Config own = $$"""
            actorphysics {
              node.id = {{settings.Node}}
              cluster.nodes = [ {{string.Join(", ", settings.Ports.Select((port, index) => $"{{ id = {index + 1}, address = \"127.0.0.1:{port}\" }}"))}} ]
              journal.connection-string = {{JsonSerializer.Serialize(database.ToString())}}
            }
            akka.remote.dot-netty.tcp.port = {{settings.Ports[settings.Node - 1]}}
            """;
        Config shared = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "tickets.conf"));
        ActorSystem system = ActorSystem.Create("tickets", BootstrapSetup.Create().WithConfig(own.WithFallback(shared)).WithActorPhysics(_ => { }));
        await system.GetActorPhysics().Started;

        var site = new Site(system, settings);
        using var requests = new StreamReader(Console.OpenStandardInput());
        while (await requests.ReadLineAsync() is { } line)
        {
            _ = Task.Run(async () => replies.WriteLine(JsonSerializer.Serialize(await site.AnswerAsync(JsonSerializer.Deserialize<SiteRequest>(line)!))));
        }

        await system.Terminate();
    }

    private async Task<SiteReply> AnswerAsync(SiteRequest request)
    {
        try
        {
            return new SiteReply(request.Number, request.Verb switch
            {
                Verb.Open => await _seats.SupplyAsync(settings.Seats),
                Verb.TopUp => await _seats.TopUpAsync(),
                Verb.Sell => await _seats.SpendAsync(request.Order),
                Verb.Recover => await RecoverAsync(),
                Verb.CutFrom => await CutFromAsync(request.Nodes),
                Verb.ReadSales => await ReadSalesAsync(),
                _ => await _seats.ReadLedgerAsync(),
            });
        }
        catch (Exception failure)
        {
            return new SiteReply(request.Number, null, failure.Message, failure is RequestException and not RequestRefusedException { Outcome: ResponseOutcome.Refused });
        }
    }

    /// <summary>This sample never restores a database from a copy, so the site can vouch for its log.</summary>
    private async Task<bool> RecoverAsync()
    {
        await _seats.RecoverAsync();
        return true;
    }

    private async Task<List<string>> ReadSalesAsync()
    {
        var sales = new CausalSpaceClient(system.GetActorPhysics().Client, "sales") { Node = new NodeId((ulong)settings.Node) };
        List<string> orders = [];
        CrdtValue page;
        do
        {
            page = (await sales.ReadAsync(new CrdtQuery("seats") { After = orders.LastOrDefault() })).Result;
            orders.AddRange(page.Elements);
        }
        while (page.HasMore);
        return orders;
    }

    /// <summary>Drops all messages to and from these nodes, and no others.</summary>
    private async Task<bool> CutFromAsync(int[] nodes)
    {
        RemoteTransport transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)system).Provider).Transport;
        foreach (int node in Enumerable.Range(1, settings.Ports.Length).Where(node => node != settings.Node))
        {
            await transport.ManagementCommand(new SetThrottle(
                transport.DefaultAddress.WithPort(settings.Ports[node - 1]),
                ThrottleTransportAdapter.Direction.Both,
                nodes.Contains(node) ? Blackhole.Instance : Unthrottled.Instance));
        }

        return true;
    }
}
