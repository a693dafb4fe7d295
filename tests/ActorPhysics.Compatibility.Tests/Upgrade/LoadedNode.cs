using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>
/// A child process with one node, and a client that increments the counters of two groups in one transaction, again and again. It answers each line of its
/// input with one line. Compiles against the release too.
/// </summary>
internal static class LoadedNode
{
    private const int CommitsPerStep = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(20);

    // The load is light, which leaves the processors to the nodes, except from the line "full load" until the next progress.
    private static readonly TimeSpan LightLoadInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FullLoadInterval = TimeSpan.FromMilliseconds(1);

    public static async Task RunAsync(string host, string settings, Action<StateMachineRegistry> register)
    {
        TextWriter answers = Console.Out;
        Console.SetOut(Console.Error);
        Action<EffectDeliverers> addServices = _ => { };
#if !BEFORE_ENTITIES
        if (settings.Contains("machine = entities", StringComparison.Ordinal))
        {
            register += EntityNode.Register;
            addServices = effects => EntityNode.AddServices(effects);
        }
#endif
        (TransactionClient client, object node, Func<Task> stopNode) = await (host switch
        {
#if !BEFORE_ASPNETCORE
            "template" => TemplateNode.StartAsync(settings, register),
#endif
            "akka" => StartAkkaAsync(settings, register, addServices),
            _ => StartStandaloneAsync(settings, register, addServices),
        });
        using var stopping = new CancellationTokenSource();
        var outcomes = new ConcurrentQueue<string>();
        using var ended = new SemaphoreSlim(0);
        using var pace = new PeriodicTimer(LightLoadInterval);
        Task load = AddAsync();
        while (await Console.In.ReadLineAsync(CancellationToken.None) is { } line)
        {
            switch (line)
            {
                case "full load":
                    pace.Period = FullLoadInterval;
                    await answers.WriteLineAsync("ok", CancellationToken.None);
                    break;
                case "progress":
                    pace.Period = FullLoadInterval;
                    for (int goal = outcomes.Count + CommitsPerStep; outcomes.Count < goal;)
                    {
                        await await Task.WhenAny(load, ended.WaitAsync(stopping.Token));
                    }

                    pace.Period = LightLoadInterval;
                    await answers.WriteLineAsync("ok", CancellationToken.None);
                    break;
                case "outcomes":
                    await stopping.CancelAsync();
                    await load;
                    await client.CloseAsync(Patience);
                    await answers.WriteLineAsync(string.Join(';', outcomes), CancellationToken.None);
                    break;
#if !BEFORE_ENTITIES
                case var _ when line.Split(';') is ["entities", .. var calls]:
                    await answers.WriteLineAsync(
                        await EntityNode.AnswerAsync(EntityNode.ClientOf(node).WithTimeout(Patience), calls),
                        CancellationToken.None);
                    break;
#endif
                default:
                    await answers.WriteLineAsync(
                        await ExecuteAsync(client, "version", TimeSpan.Parse(line, CultureInfo.InvariantCulture)),
                        CancellationToken.None);
                    break;
            }
        }

        await stopNode().WaitAsync(Patience, CancellationToken.None);
        Environment.Exit(0);

        async Task AddAsync()
        {
            while (await pace.WaitForNextTickAsync(CancellationToken.None) && !stopping.IsCancellationRequested)
            {
                string outcome = await ExecuteAsync(client, "add", TransactionTimeout);
                await Console.Error.WriteLineAsync($"{DateTime.UtcNow:O} {outcome}", CancellationToken.None);

                // A leader of release 0.1.0 may starve a transaction until its deadline.
                if (outcome != nameof(TransactionFate.Aborted))
                {
                    outcomes.Enqueue(outcome);
                    ended.Release();
                }
            }
        }
    }

    /// <returns>Both results, or the fate of a transaction that did not commit or whose votes came too late.</returns>
    private static async Task<string> ExecuteAsync(TransactionClient client, string command, TimeSpan timeout)
    {
        byte[] json = Encoding.UTF8.GetBytes($"\"{command}\"");
        TransactionOutcome outcome = await client.ExecuteAsync([TransactionStep.Do(new GroupId(1), json), TransactionStep.Do(new GroupId(2), json)], timeout);
        outcome = outcome.Fate == TransactionFate.Unknown ? await client.AskAsync(outcome.Handle, Patience) : outcome;

        // A lookup has no results of several parts, and a client may learn of a commit before it has heard every part's vote.
        if (outcome is { IsCommitted: true, Results.IsEmpty: true } && outcome.Proofs.Count(proof => proof.Vote != default) < 2)
        {
            return nameof(TransactionFate.Committed);
        }

        return outcome.IsCommitted ? string.Join(' ', outcome.Results.Select(result => Encoding.UTF8.GetString(result.Span))) : outcome.Fate.ToString();
    }

    private static async Task<(TransactionClient, object, Func<Task>)> StartAkkaAsync(
        string settings, Action<StateMachineRegistry> register, Action<EffectDeliverers> addServices)
    {
        Config config = ConfigurationFactory.ParseString(settings);
        var system = ActorSystem.Create("shop", BootstrapSetup.Create().WithConfig(config).WithActorPhysics(register, addServices));
        await system.GetActorPhysics().Started.WaitAsync(2 * Patience);
        return (system.GetActorPhysics().Transactions, system.GetActorPhysics(), system.Terminate);
    }

    private static async Task<(TransactionClient, object, Func<Task>)> StartStandaloneAsync(
        string settings, Action<StateMachineRegistry> register, Action<EffectDeliverers> addServices)
    {
        var machines = StateMachineRegistry.WithBuiltIns();
        register(machines);
        var options = NodeOptions.FromText(settings);
        var effects = new EffectDeliverers();
        addServices(effects);
        var node = new Node(options, machines, NullLoggerFactory.Instance, effects: effects);
        await node.StartAsync();
        ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(
            new ClientOptions { Nodes = [.. options.Cluster.Nodes.Select(each => NodeAddress.Parse(each.Address.ToString()))], ConnectTimeout = Patience });
        return (client.Transactions, node, () => node.StopAsync());
    }
}
